package transport

import (
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"rescind/internal/testing/fixtures"
)

// reloadableServer starts a NATS server. The function reload applies a change to its original options.
func reloadableServer(t *testing.T) (url string, reload func(change func(*server.Options))) {
	options := func() *server.Options {
		return &server.Options{
			Host: "127.0.0.1", Port: server.RANDOM_PORT, NoLog: true, NoSigs: true,
			Users: []*server.User{{Username: "node", Password: "secret"}},
		}
	}
	s, err := server.NewServer(options())
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(patience) {
		t.Fatal("the server does not start")
	}
	return strings.Replace(s.ClientURL(), "//", "//node:secret@", 1), func(change func(*server.Options)) {
		o := options()
		change(o)
		if err := s.ReloadOptions(o); err != nil {
			t.Fatal(err)
		}
	}
}

// awaitRecovery waits until both subjects carry messages from a to b, and b reports that NATS works.
func awaitRecovery(t *testing.T, a, b natsNode) {
	t.Helper()
	fixtures.Eventually(t, "both nodes are connected", func() bool {
		return a.Status().Connected && b.Status().Connected && a.link.quiet() && b.link.quiet()
	})
	b.in.drain()
	a.Broadcast([]byte("to all"))
	b.in.await(t, []byte("to all"))
	a.Send(b.cfg.Node, []byte("to one"))
	b.in.await(t, []byte("to one"))
}

func TestNATSRecoversFromAWithdrawnPermission(t *testing.T) {
	t.Parallel()
	deny := &server.SubjectPermission{Deny: []string{">"}}
	for name, withdrawn := range map[string]*server.Permissions{
		"subscribe": {Subscribe: deny}, "publish": {Publish: deny},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			url, reload := reloadableServer(t)
			a, b := startNATS(t, url, 1, nil), startNATS(t, url, 2, nil)
			awaitRecovery(t, a, b)
			reload(func(o *server.Options) { o.Users[0].Permissions = withdrawn })
			a.Broadcast([]byte("lost"))
			fixtures.Eventually(t, "the node reports the fault", func() bool { return !a.Status().Connected })
			reload(func(*server.Options) {})
			awaitRecovery(t, a, b)
		})
	}
}

func TestNATSReplacesAClosedConnection(t *testing.T) {
	t.Parallel()
	url, _ := reloadableServer(t)
	a, b := startNATS(t, url, 1, nil), startNATS(t, url, 2, nil)
	first := b.conn.Load()
	// The server answers a subject of this length with an error after which the client does not reconnect.
	if err := first.Publish(strings.Repeat("x", 2*server.MAX_CONTROL_LINE_SIZE), nil); err != nil {
		t.Fatal(err)
	}
	fixtures.Eventually(t, "the connection is replaced", func() bool { return b.conn.Load() != first })
	awaitRecovery(t, a, b)
	awaitRecovery(t, b, a)
}
