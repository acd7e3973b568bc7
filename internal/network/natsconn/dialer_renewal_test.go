package natsconn

import (
	"errors"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"rescind/internal/testing/fixtures"
)

func TestADeniedPermissionFailsNewCredentials(t *testing.T) {
	t.Parallel()
	noReplies := &server.Permissions{Subscribe: &server.SubjectPermission{Deny: []string{"_INBOX.>"}}}
	s, err := server.NewServer(&server.Options{
		Host: "127.0.0.1", Port: server.RANDOM_PORT, NoLog: true, NoSigs: true,
		Users: []*server.User{
			{Username: "allowed", Password: "secret"},
			{Username: "denied", Password: "secret", Permissions: noReplies},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	defer s.Shutdown()
	if !s.ReadyForConnections(fixtures.Patience) {
		t.Fatal("the server does not start")
	}

	for user, want := range map[string]error{"allowed": nil, "denied": nats.ErrPermissionViolation} {
		dialer := Dialer{URL: "nats://" + user + ":secret@" + s.Addr().String()}
		_, err := dialer.tryFiles(t.Context(), Renewal{UseSubjects: subscribeToReplies})
		if !errors.Is(err, want) {
			t.Errorf("the trial of the user %q ends with %v, want %v", user, err, want)
		}
	}
}
