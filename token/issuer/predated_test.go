package issuer_test

import (
	"errors"
	"testing"

	"rescind/rescindtest"
	"rescind/token"
	"rescind/token/issuer"
)

// The list of a starting node may begin later than now, and would then refuse the new token.
func TestANodeThatIsNotReadyIssuesNothing(t *testing.T) {
	k := rescindtest.New(t)
	k.Node.SetTrouble(rescindtest.Trouble{NotReady: true})
	if _, err := k.Issuer.Login(t.Context(), "ada", issuer.LoginOptions{}); !errors.Is(err, token.ErrNotReady) {
		t.Errorf("a login: got %v, want ErrNotReady", err)
	}
	if _, err := k.Issuer.OneTime(t.Context(), "ada", issuer.OneTimeOptions{}); !errors.Is(err, token.ErrNotReady) {
		t.Errorf("a one-time token: got %v, want ErrNotReady", err)
	}

	k.Node.SetTrouble(rescindtest.Trouble{Stale: true})
	if _, err := k.Issuer.Login(t.Context(), "ada", issuer.LoginOptions{}); err != nil {
		t.Errorf("a login at a stale node: %v", err)
	}
}
