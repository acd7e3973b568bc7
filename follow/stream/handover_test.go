package stream_test

import (
	"errors"
	"testing"

	"rescind"
)

// A follower's logout is lost on the way to its parent. Close finds the next parent, and delivers the logout there.
func TestCloseHandsOver(t *testing.T) {
	inFleet(t, func(f *fleet) {
		first, b := f.oneReplica()
		token := rescind.Token{Issuer: "app", ID: "pending"}
		logout := rescind.Revocation{Key: rescind.Key{Scope: rescind.ScopeJTI, Issuer: token.Issuer, ID: token.ID}}
		first.hang()
		if _, err := f.followers[0].Revoke(f.t.Context(), logout, rescind.AckDefault); !errors.Is(err, rescind.ErrPending) {
			f.t.Fatalf("Revoke returns %v, want %v", err, rescind.ErrPending)
		}

		first.kill()
		b.lead(f.atRandom, f.startParent("next"))
		f.followers[0].Close()

		b.lead(f.atRandom, f.startParent("restarted")) // This parent has read the whole database.
		if verdict := f.open(b).Check(token); verdict != rescind.Revoked {
			f.t.Errorf("after Close, another follower calls the token %v", verdict)
		}
	})
}
