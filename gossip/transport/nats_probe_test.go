package transport

import (
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"rescind/internal/network/delivery"
	"rescind/internal/testing/fixtures"
)

// If a server denies a subscription or a subject, the transport reports that it is not connected, and lists the
// permissions to grant.
func TestNATSProvesItsSubjects(t *testing.T) {
	t.Parallel()
	all := []string{"rescind.prod.all"}
	for name, p := range map[string]*server.Permissions{
		"publishing only": {
			Publish:   &server.SubjectPermission{Allow: []string{"rescind.prod.>"}},
			Subscribe: &server.SubjectPermission{Deny: []string{">"}},
		},
		"the subject to all": {
			Publish: &server.SubjectPermission{Allow: all}, Subscribe: &server.SubjectPermission{Allow: all},
		},
		"subscribing only": {
			Publish:   &server.SubjectPermission{Deny: []string{">"}},
			Subscribe: &server.SubjectPermission{Allow: []string{"rescind.prod.>"}},
		},
		"everything that is in": nil,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, err := server.NewServer(&server.Options{
				Host: "127.0.0.1", Port: server.RANDOM_PORT, NoLog: true, NoSigs: true,
				Users: []*server.User{{Username: "node", Password: "secret", Permissions: p}},
			})
			if err != nil {
				t.Fatal(err)
			}
			s.Start()
			t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
			if !s.ReadyForConnections(patience) {
				t.Fatal("the server does not start")
			}
			url := strings.Replace(s.ClientURL(), "nats://", "nats://node:secret@", 1)
			n := startNATS(t, url, 1, nil)
			fixtures.Eventually(t, "the subjects have been tried", func() bool {
				return n.probes.last.Load() > 0 && (n.probes.broken.Load() != nil || p == nil)
			})
			if p == nil {
				fixtures.Eventually(t, "every subject is proven", func() bool {
					return n.probes.heard[probeOwn].Load() > 0 && n.probes.heard[probeAll].Load() > 0
				})
			}
			st := n.Status()
			if st.Connected != (p == nil) || st.Received != 0 {
				t.Errorf("%+v", st)
			}
			if why := n.probes.broken.Load(); p != nil && !strings.Contains(*why, "rescind.prod.node.*") {
				t.Errorf("it does not name what to grant: %s", *why)
			}
		})
	}
}

// The permissions that grantsOf lists suffice for the probes and for messages on both subjects.
func TestNATSRights(t *testing.T) {
	user := func(node delivery.Node) *server.User {
		return &server.User{Username: node.String(), Password: "secret", Permissions: &server.Permissions{
			Publish:   &server.SubjectPermission{Allow: []string{"rescind.prod.all", "rescind.prod.node.*"}},
			Subscribe: &server.SubjectPermission{Allow: []string{"rescind.prod.all", subjectNode("prod", node)}},
		}}
	}
	for _, subject := range slices.Concat(user(1).Permissions.Publish.Allow, user(1).Permissions.Subscribe.Allow) {
		if !strings.Contains(grantsOf("prod", 1), `"`+subject+`"`) {
			t.Errorf("grantsOf does not list %s", subject)
		}
	}
	s, err := server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: server.RANDOM_PORT, NoLog: true, NoSigs: true, Users: []*server.User{user(1), user(2)},
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(patience) {
		t.Fatal("the server does not start")
	}
	join := func(id delivery.Node) natsNode {
		return startNATS(t, strings.Replace(s.ClientURL(), "nats://", "nats://"+id.String()+":secret@", 1), id, nil)
	}
	a, b := join(1), join(2)
	for _, n := range []natsNode{a, b} {
		fixtures.Eventually(t, "every subject is proven", func() bool {
			return n.probes.heard[probeOwn].Load() > 0 && n.probes.heard[probeAll].Load() > 0
		})
	}
	a.Broadcast([]byte("to all"))
	b.in.await(t, []byte("to all"))
	if !b.Send(1, []byte("to one")) {
		t.Fatal("send refused")
	}
	a.in.await(t, []byte("to one"))
	for _, n := range []natsNode{a, b} {
		if st := n.Status(); !st.Connected || st.Errors != 0 {
			t.Errorf("%+v", st)
		}
	}
}
