package sessions_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/internal/storage/sessionstore"
	"rescind/rescindtest"
	"rescind/token"
)

// loginAndLoseRow returns the tokens of a session whose row a failover has lost.
func (a app) loginAndLoseRow(user string) sessions.Tokens {
	tokens := a.login(user)
	wantNil(a.t, a.store().Delete(a.t.Context(), []string{tokens.SessionID}))
	return tokens
}

func TestLogoutWithoutARow(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		node := rescindtest.NewNode(time.Now)
		a := appOn(t, node, sessions.Config{Cookie: "refresh"})
		lost := a.loginAndLoseRow("ada")
		until := rescind.MillisOf(time.Now().Add(15 * time.Minute))

		node.SetTrouble(rescindtest.Trouble{Unconfirmed: true})
		for range 2 {
			a.request("POST /logout", "", cookie(lost)).wantStatus(http.StatusAccepted)
		}
		node.SetTrouble(rescindtest.Trouble{})
		time.Sleep(time.Minute)
		a.request("POST /logout", form(lost)).wantStatus(http.StatusOK)
		a.wantEnded(lost)
		if got := a.recordOf(lost).ExpiresAt; got != until {
			t.Errorf("the record expires at %v, want %v", got.Time(), until.Time())
		}

		own := a.loginAndLoseRow("ada")
		a.request("DELETE /sessions/"+own.SessionID, "", bearer(a.login("ada"))).wantStatus(http.StatusNotFound)
		a.request("DELETE /sessions/"+own.SessionID, "", bearer(own)).wantStatus(http.StatusNoContent)
		a.wantEnded(own)
	})
}

func TestLogoutEverywhereWithoutARow(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{Cookie: "refresh"})
		lost := a.loginAndLoseRow("ada")
		time.Sleep(time.Minute)
		phone := a.login("ada")

		for range 3 {
			got := a.request("POST /logout-everywhere", "", cookie(lost)).wantStatus(http.StatusBadRequest)
			if !strings.Contains(got.Body.String(), "other devices stay logged in") {
				t.Errorf("the answer is %s", got.Body)
			}
			a.wantEnded(lost)
			a.request("POST /logout-everywhere", form(lost), bearer(lost)).wantStatus(http.StatusBadRequest)
			time.Sleep(10 * time.Minute)
		}

		phone = a.refresh(phone)
		recent := a.loginAndLoseRow("ada")
		a.request("POST /logout-everywhere", "", bearer(recent), cookie(recent)).wantStatus(http.StatusOK)
		a.wantEnded(phone, recent)
	})
}

func TestLogoutEverywhereAfterALostRotation(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		tokens := a.login("ada")
		before := a.rows()[0]
		tokens = a.refresh(tokens)
		must(a.store().Rotate(t.Context(), a.rows()[0].TokenHash, before))
		time.Sleep(time.Minute)
		later := a.login("ada")

		for range 2 {
			a.request("POST /logout-everywhere", form(tokens)).wantStatus(http.StatusForbidden)
		}
		a.wantEnded(tokens)
		a.wantLive(later)
	})
}

func TestInventedTokensCannotFillTheList(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		inventor := newApp(t, sessions.Config{})
		invent := func() string { return form(inventor.loginAndLoseRow("eve")) }
		for range 256 {
			a.request("POST /logout", invent()).wantStatus(http.StatusOK)
		}
		a.request("POST /logout", invent()).wantStatus(http.StatusServiceUnavailable)
		a.request("POST /logout-everywhere", invent()).wantStatus(http.StatusServiceUnavailable)

		honest := a.login("ada")
		lost := a.loginAndLoseRow("ada")
		a.request("POST /logout", form(honest)).wantStatus(http.StatusOK)
		a.request("POST /logout", form(lost), bearer(lost)).wantStatus(http.StatusOK)
		a.wantEnded(honest, lost)

		time.Sleep(25 * time.Minute)
		a.request("POST /logout", invent()).wantStatus(http.StatusOK)

		small := appOn(t, smallNode{rescindtest.NewNode(time.Now)}, sessions.Config{})
		small.request("POST /logout", invent()).wantStatus(http.StatusOK)
		small.request("POST /logout", invent()).wantStatus(http.StatusServiceUnavailable)
	})
}

// lockedStore cannot read a session.
type lockedStore struct{ sessionstore.Store }

func (lockedStore) Get(context.Context, string) (sessionstore.Row, bool, error) {
	return sessionstore.Row{}, false, rescind.ErrUnavailable
}

func TestLogoutWithBothTokensNeedsNoRow(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		node := nodeWithRows(lockedStore{Store: sessionstore.NewMemory()})
		a := appOn(t, node, sessions.Config{Cookie: "refresh"})

		for _, route := range []string{"POST /logout", "POST /logout-everywhere"} {
			tokens := a.login("ada")
			a.request(route, "", cookie(tokens)).wantStatus(http.StatusServiceUnavailable)
			a.request(route, form(tokens), bearer(tokens), cookie(tokens)).wantStatus(http.StatusOK)
			wantIs(t, a.check(tokens), token.ErrRevoked)
		}
	})
}

func named(issuer string, aliases ...string) func(*guard.Config) {
	return func(c *guard.Config) { c.Issuer = token.TrustedIssuer{Issuer: issuer, IssuerAliases: aliases} }
}

func TestIssuerRenamedInOneRollout(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		old := newApp(t, sessions.Config{}, named("old"))
		renamed := appOn(t, old.node, sessions.Config{}, named("new", "old"))
		caller := old.login("ada")
		known := old.login("ada")
		unknown := renamed.login("ada")

		for _, got := range []answer{
			old.request("POST /logout", form(unknown)),
			old.request("POST /logout", "", bearer(unknown)),
			old.request("POST /logout", "", bearer(renamed.refresh(known))),
			old.request("POST /logout-everywhere", form(unknown)),
			old.request("POST /logout-others", "", bearer(caller)),
			old.request("DELETE /sessions/"+unknown.SessionID, "", bearer(caller)),
		} {
			got.wantStatus(http.StatusServiceUnavailable)
		}
		wantStatus(t, old.tryRefresh(unknown), http.StatusUnauthorized)
		renamed.wantLive(unknown)
		renamed.wantEnded(known)

		renamed.request("POST /logout", form(unknown)).wantStatus(http.StatusOK)
		old.request("POST /logout", form(unknown)).wantStatus(http.StatusUnauthorized)
		old.request("POST /logout-others", "", bearer(caller)).wantStatus(http.StatusNoContent)
	})
}

func TestIssuerRenamedInTwoRollouts(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		prepared := newApp(t, sessions.Config{}, named("", "new"))
		renamed := appOn(t, prepared.node, sessions.Config{}, named("new", guard.DefaultIssuer))
		caller := renamed.login("ada")
		other := renamed.login("ada")

		prepared.wantLive(caller, other)
		prepared.request("POST /logout-others", "", bearer(caller)).wantStatus(http.StatusNoContent)
		prepared.request("POST /logout", form(caller)).wantStatus(http.StatusOK)
		renamed.wantEnded(caller, other)
	})
}

func TestForceRefreshReachesAServiceThatHasOnlyTheSecret(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		login := newApp(t, sessions.Config{}, named("https://login.example"))
		other := openGuard(t, login.node)
		tokens := login.login("ada")
		must(other.Check(t.Context(), tokens.AccessToken))

		wantNil(t, login.ForceRefresh(t.Context(), "ada"))
		_, err := other.Check(t.Context(), tokens.AccessToken)
		wantIs(t, err, token.ErrExpired)
	})
}

func TestRefreshTokenWhereItEndsNothing(t *testing.T) {
	a := newApp(t, sessions.Config{})
	raw := a.login("ada").RefreshToken

	for _, id := range []string{raw, raw + "\r", `"` + raw + `"`, "refresh=" + raw + ";", "Bearer " + raw} {
		for _, scope := range []rescind.Scope{rescind.ScopeSID, rescind.ScopeJTI, rescind.ScopeSub} {
			key := rescind.Key{Scope: scope, Issuer: guard.DefaultIssuer, ID: id}
			_, err := a.node.Revoke(t.Context(), rescind.Revocation{Key: key}, rescind.AckDefault)
			wantText(t, err, "is a refresh token")
			if err != nil && strings.Contains(err.Error(), raw[4:20]) {
				t.Error("the error repeats the token")
			}
		}
	}

	withoutSessions := openGuard(t, a.node)
	wantStatus(t, withoutSessions.LogoutToken(t.Context(), raw), http.StatusBadRequest)
}
