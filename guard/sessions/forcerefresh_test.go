package sessions_test

import (
	"testing"
	"time"

	"rescind/guard/sessions"
	"rescind/token"
)

func TestForceRefreshLeavesTheWaitToTheNextToken(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		old := a.login("ada")

		began := time.Now()
		wantNil(t, a.ForceRefresh(t.Context(), "ada"))
		if took := time.Since(began); took != 0 {
			t.Errorf("ForceRefresh took %v", took)
		}
		wantIs(t, a.check(old), token.ErrExpired)
		renewed := a.refresh(old)
		wantNil(t, a.check(renewed))

		// This call is in the very second of the new token.
		wantNil(t, a.ForceRefresh(t.Context(), "ada"))
		wantIs(t, a.check(renewed), token.ErrExpired)
		wantNil(t, a.check(a.login("ada")))
	})
}
