package onetime

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"rescind"
	"rescind/internal/network/natsconn"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/natstest"
)

// tryClaim tries once to claim the token with the number n. If the claim is not decided, it returns the cause.
func tryClaim(t *testing.T, s *Store, n int) error {
	t.Helper()
	_, err := s.Claim(t.Context(), digest(n), use(1), in(time.Hour))
	return err
}

// With each login method, a refused login is reported as the reason why claims are undecided. Claims are decided again
// once the file is correct.
func TestLogin(t *testing.T) {
	t.Parallel()
	for _, d := range natstest.Doors(t, func(o *server.Options) {
		o.ServerName, o.JetStream, o.SyncAlways = "test", true, true
	}) {
		t.Run(d.Name, func(t *testing.T) {
			t.Parallel()
			d.Write(natstest.Wrong)
			s, err := Open(Config{Cluster: "test", URL: d.URL(), Login: d.Login, DangerouslyAssumeSync: true, Logger: quiet})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(s.Close)

			const firstSecret, secondSecret = 1, 2 // These are generations of the user's credentials.
			tokens := 0                            // Each step claims a new token.
			wantRefusal := func() {
				t.Helper()
				tokens++
				fixtures.Eventually(t, "the refusal is reported", func() bool {
					err = tryClaim(t, s, tokens)
					_, ok := errors.AsType[*natsconn.RefusedError](err)
					return ok && errors.Is(err, rescind.ErrUndecided)
				})
				if strings.Contains(err.Error(), d.Secret(firstSecret)) || !strings.Contains(err.Error(), "nats.") {
					t.Errorf("the error is %q, want the setting's name and no secret", err)
				}
			}
			wantDecision := func() {
				t.Helper()
				tokens++
				fixtures.Eventually(t, "the file's secret is used", func() bool { return tryClaim(t, s, tokens) == nil })
			}

			wantRefusal()
			d.Write(firstSecret)
			wantDecision()

			d.Accept(secondSecret) // The server changes the secret before the file has it.
			wantRefusal()
			d.Write(secondSecret)
			wantDecision()
		})
	}
}

// nodeRights are those that docs/server/jetstream.md lists for the cluster "test".
func nodeRights() *server.Permissions {
	allow := []string{"$JS.API.INFO"}
	for _, bucket := range []string{"rescind-onetime-test-0", "rescind-onetime-test-1"} {
		allow = append(allow, "$JS.API.STREAM.INFO.KV_"+bucket, "$JS.API.STREAM.CREATE.KV_"+bucket,
			"$JS.API.DIRECT.GET.KV_"+bucket+".>", "$KV."+bucket+".>")
	}
	return &server.Permissions{
		Publish: &server.SubjectPermission{Allow: allow}, Subscribe: &server.SubjectPermission{Allow: []string{"_INBOX.>"}},
	}
}

// claimWithRights starts a server whose only user has these rights. It uses both buckets from two stores, and returns
// the first error.
func claimWithRights(t *testing.T, rights *server.Permissions) error {
	s, err := server.NewServer(&server.Options{
		ServerName: "test", Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir(),
		SyncAlways: true, NoSigs: true, NoLog: true,
		Users: []*server.User{{Username: "node", Password: "secret", Permissions: rights}},
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	defer func() { s.Shutdown(); s.WaitForShutdown() }()
	if !s.ReadyForConnections(deadline) {
		t.Fatal("the server does not start")
	}

	url := strings.Replace(s.ClientURL(), "nats://", "nats://node:secret@", 1)
	first, second := openStore(t, url, 2), openStore(t, url, 2)
	defer first.Close()
	defer second.Close()

	for n := range 16 { // in both buckets
		for _, one := range []*Store{first, second} { // the second asks for what is there
			if err := patiently(func() error { return tryClaim(t, one, n) }); err != nil {
				return err
			}
		}
	}
	return patiently(func() error { return first.Probe(t.Context()) })
}

// A user with the documented permissions can do everything that strict one-time tokens need. If one is missing, the
// claim's error names it.
func TestRights(t *testing.T) {
	t.Parallel()
	if err := claimWithRights(t, nodeRights()); err != nil {
		t.Error(err)
	}
	for _, missing := range slices.Concat(nodeRights().Publish.Allow, nodeRights().Subscribe.Allow) {
		rights := nodeRights()
		without := func(s string) bool { return s == missing }
		rights.Publish.Allow = slices.DeleteFunc(rights.Publish.Allow, without)
		rights.Subscribe.Allow = slices.DeleteFunc(rights.Subscribe.Allow, without)
		if len(rights.Subscribe.Allow) == 0 {
			rights.Subscribe.Allow = []string{"nothing"}
		}

		err := claimWithRights(t, rights)
		_, denied := errors.AsType[*natsconn.DeniedError](err)
		switch isOptional := missing == "$JS.API.INFO"; {
		case isOptional && err != nil:
			t.Errorf("without the optional %s, the claims fail: %v", missing, err)
		case !isOptional && !denied:
			t.Errorf("without %s, the claims end with %v; want a DeniedError", missing, err)
		}
	}
}
