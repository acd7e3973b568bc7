package natsconn

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"rescind/internal/testing/fixtures"
)

func TestLinkRecoversFromAWithdrawnSubscription(t *testing.T) {
	t.Parallel()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	options := func(p *server.Permissions) *server.Options {
		return &server.Options{
			Host: "127.0.0.1", Port: server.RANDOM_PORT, NoLog: true, NoSigs: true,
			Users: []*server.User{{Username: "node", Password: "secret", Permissions: p}},
		}
	}
	s, err := server.NewServer(options(nil))
	check(err)
	s.Start()
	defer s.Shutdown()
	if !s.ReadyForConnections(fixtures.Patience) {
		t.Fatal("the server does not start")
	}
	url := strings.Replace(s.ClientURL(), "//", "//node:secret@", 1)
	l, err := Dial(Config{URL: url, Logger: slog.New(slog.DiscardHandler)})
	check(err)
	defer l.Close()
	replies, err := l.Conn().SubscribeSync("replies")
	check(err)
	check(s.ReloadOptions(options(&server.Permissions{Subscribe: &server.SubjectPermission{Deny: []string{">"}}})))
	fixtures.Eventually(t, "the subscription is denied", func() bool { return l.deaf.Load() != nil })
	check(s.ReloadOptions(options(nil)))
	fixtures.Eventually(t, "a message arrives", func() bool {
		_ = l.Conn().Publish("replies", nil) // It fails during the reconnection.
		waiting, _, _ := replies.Pending()
		return waiting > 0
	})
}
