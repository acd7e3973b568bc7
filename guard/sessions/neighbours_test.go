package sessions_test

import (
	"encoding/json"
	"net/http"
	"testing"
	"time"
	"unicode/utf8"

	"rescind"
	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/rescindtest"
)

func TestRevokedClientEndsItsSessions(t *testing.T) {
	for claim, client := range map[string]any{"client_id": "7", "azp": "7", "app": 7} {
		inVirtualTime(t, func(t *testing.T) {
			a := newApp(t, sessions.Config{MaxPerUser: 2}, func(c *guard.Config) { c.Issuer.ClientClaim = "app" })
			loginAt := func(client any) sessions.Tokens {
				return must(a.Login(t.Context(), "ada", sessions.Options{Claims: map[string]any{claim: client}}))
			}
			other := loginAt("web")
			revoked := loginAt(client)

			key := rescind.Key{Scope: rescind.ScopeClientID, Issuer: guard.DefaultIssuer, ID: "7"}
			must(a.node.Revoke(t.Context(), rescind.Revocation{Key: key, IssuedBefore: time.Now()}, rescind.AckDefault))
			a.wantEnded(revoked)
			a.wantListed("ada", other)

			// The ended session does not count towards the limit.
			time.Sleep(time.Minute)
			later := loginAt(client)
			a.wantListed("ada", later, other)

			// Its refresh token cannot end a later login.
			a.request("POST /logout-everywhere", form(revoked)).wantStatus(http.StatusForbidden)
			a.wantLive(later)
		})
	}
}

func TestUserOfABlockedClientCanLogOutEverywhere(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		blocked := must(a.Login(t.Context(), "ada", sessions.Options{Claims: map[string]any{"client_id": "tv"}}))
		key := rescind.Key{Scope: rescind.ScopeClientID, Issuer: guard.DefaultIssuer, ID: "tv"}
		must(a.node.Revoke(t.Context(), rescind.Revocation{Key: key}, rescind.AckDefault))

		time.Sleep(time.Minute)
		later := a.login("ada")
		a.wantListed("ada", later)
		a.request("POST /logout-everywhere", form(blocked)).wantStatus(http.StatusOK)
		a.wantEnded(later)
	})
}

func TestSweepDeletesTheSessionsOfARevokedClient(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		a := newApp(t, sessions.Config{})
		must(a.Login(t.Context(), "ada", sessions.Options{Claims: map[string]any{"client_id": "tv"}}))
		key := rescind.Key{Scope: rescind.ScopeClientID, Issuer: guard.DefaultIssuer, ID: "tv"}
		must(a.node.Revoke(t.Context(), rescind.Revocation{Key: key}, rescind.AckDefault))

		time.Sleep(lifetime / 4)
		if rows := a.rows(); len(rows) > 0 {
			t.Errorf("the table still has %d rows", len(rows))
		}
	})
}

// fullNode has no free capacity.
type fullNode struct{ *rescindtest.Node }

func (fullNode) FreeCapacity() int { return 0 }

func TestLoginThatAFullListRefusesEndsNoSession(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		node := fullNode{rescindtest.NewNode(time.Now)}
		a := appOn(t, node, sessions.Config{MaxPerUser: 1})
		node.SetTrouble(rescindtest.Trouble{Refusal: rescind.ErrFull})
		first := a.login("ada")

		_, err := a.Login(t.Context(), "ada", sessions.Options{})
		wantIs(t, err, rescind.ErrFull)
		a.wantLive(first)
		a.wantListed("ada", first)

		// A session whose access tokens have expired needs no record.
		time.Sleep(lifetime / 4)
		a.wantListed("ada", a.login("ada"))
	})
}

func TestFormerCookieOfTheSameName(t *testing.T) {
	a := newApp(t, sessions.Config{Cookie: "refresh"})
	tokens := a.login("ada")
	withFormer := "Cookie: refresh=former; refresh=" + tokens.RefreshToken

	a.request("POST /refresh", "", withFormer).wantStatus(http.StatusOK)
	a.request("POST /refresh", "", withFormer, crossSite).wantStatus(http.StatusForbidden)
	a.request("POST /refresh", "", withFormer, cookie(a.login("eve"))).wantStatus(http.StatusBadRequest)

	a.request("POST /logout", "", withFormer).wantStatus(http.StatusOK)
	a.wantEnded(tokens)
}

func TestRawClaimsAreStoredAsUTF8(t *testing.T) {
	a := newApp(t, sessions.Config{})
	claims := map[string]any{"name": json.RawMessage("\"Ren\xe9\"")}
	a.wantLive(must(a.Login(t.Context(), "ada", sessions.Options{Claims: claims})))
	if stored := a.rows()[0].Claims; !utf8.ValidString(stored) {
		t.Errorf("the row has the claims %q", stored)
	}
}
