package sessions_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/oauth"
	"rescind/internal/testing/apitest"
	"rescind/internal/testing/fixtures"
	"rescind/token/issuer"
)

// midSecond runs test with a real node on a virtual clock, which starts in the middle of a second.
func midSecond(t *testing.T, test func(*testing.T, *apitest.Rig)) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(300 * time.Millisecond)
		node := must(cluster.Open(t.Context(), cluster.Config{
			Drivers: drivers.All,
			DataDir: dir, Logger: quiet,
			EmptyUntil: fixtures.EmptyUntil(),
		}))
		defer node.Close()
		test(t, apitest.New(t, func(c *httpapi.Config) {
			c.Node, c.Verifier, c.Providers = node, apitest.NewVerifier(t, node), apitest.LogoutsFor(apitest.RelyingParty)
		}))
	})
}

func TestTokenThatIsMintedAfterTheAnswerPasses(t *testing.T) {
	t.Parallel()
	const alice = `{"scope":"sub","id":"alice"}`
	var many strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&many, `{"scope":"sub","id":"user-%d"}`+"\n", i)
	}
	for name, end := range map[string]func(*apitest.Rig){
		"password change": func(r *apitest.Rig) { r.Post("/v1/subjects/alice/password-changed", "{}") },
		"revocation":      func(r *apitest.Rig) { r.Post("/v1/revocations", alice) },
		"reinstatement":   func(r *apitest.Rig) { r.Post(apitest.SuspendAlice, "{}"); r.Post(apitest.ReinstateAlice, "{}") },
		"global revocation": func(r *apitest.Rig) {
			r.Post(oauth.GlobalRevocationPath, `{"sub_id":{"format":"iss_sub","iss":"`+apitest.Issuer+`","sub":"alice"}}`)
		},
		"dashboard": func(r *apitest.Rig) {
			r.RevokeByForm(r.SignIn(apitest.AdminToken), map[string][]string{"scope": {"sub"}, "id": {"alice"}})
		},
		"bulk": func(r *apitest.Rig) {
			r.Do("POST", "/v1/revocations/bulk", apitest.AdminToken, "application/x-ndjson", many.String()+alice)
		},
	} {
		t.Run(name, func(t *testing.T) {
			midSecond(t, func(t *testing.T, r *apitest.Rig) {
				start := time.Now()
				if end(r); time.Since(start) > time.Second {
					t.Errorf("the answer took %v", time.Since(start))
				}
				apitest.WantStatus(t, r.Ask("/v1/check", apitest.AccessToken(t, "iat", start.Unix())), 401)
				apitest.WantStatus(t, r.Ask("/v1/check", apitest.AccessToken(t, "iat", time.Now().Unix())), 200)
			})
		})
	}
}

func TestNobodyWaitsWhereNoTokenWouldBeRefused(t *testing.T) {
	midSecond(t, func(t *testing.T, r *apitest.Rig) {
		own, start := apitest.NewIssuingRig(t, issuer.AnyNumber), time.Now()
		apitest.WantStatus(t, own.Post("/v1/subjects/alice/password-changed", "{}"), 200)
		apitest.WantStatus(t, r.Post("/v1/subjects/alice/password-changed", `{"at":"1999-12-31T23:00:00Z"}`), 200)
		apitest.WantStatus(t, r.Post(apitest.SuspendAlice, "{}"), 201)
		logoutToken := apitest.Sign(t, "logout+jwt", apitest.LogoutClaims("sub", "bob", "sid", nil, "iat", start.Unix()))
		apitest.WantStatus(t, r.Form("/v1/backchannel-logout", "", "logout_token="+logoutToken), 200)
		if time.Since(start) > 100*time.Millisecond {
			t.Errorf("the answers took %v", time.Since(start))
		}
	})
}
