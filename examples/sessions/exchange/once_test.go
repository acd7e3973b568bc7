package exchange

import (
	"net/http"
	"testing"
	"time"

	"rescind/guard/sessions"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

func TestRefreshOnce(t *testing.T) {
	t.Parallel()
	r := newRig(t, sqltest.Postgres).forTest(t, false)
	refresh := func(app App, raw string, status int) sessions.Tokens {
		t.Helper()
		tokens, err := RefreshOnce(t.Context(), app.Guard, app.Sessions, raw, sessions.Options{})
		if got := token.Status(err); got != status {
			t.Fatalf("the refresh gets the status %d (%v), want %d", got, err, status)
		}
		return tokens
	}
	phone := r.oldToken(day)
	laptop := r.oldToken(2 * day)
	tablet := r.oldToken(3 * day)

	session := refresh(r.a, phone, http.StatusOK)
	refresh(r.b, phone, http.StatusUnauthorized)
	refresh(r.b, laptop, http.StatusOK)
	r.verify(refresh(r.b, session.RefreshToken, http.StatusOK).AccessToken)
	r.wantSessions(2)

	// The thief's exchange happens at a replica that has yet to hear of the owner's logout.
	loggedOut := time.Now().Add(-time.Minute)
	stolen := refresh(r.b, r.oldToken(4*day), http.StatusOK)
	r.logOutAsOf(loggedOut)
	refresh(r.b, stolen.RefreshToken, http.StatusUnauthorized)
	refresh(r.b, tablet, http.StatusUnauthorized)
}
