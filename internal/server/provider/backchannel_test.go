package provider_test

import (
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/provider"
	"rescind/internal/testing/apitest"
	"rescind/internal/testing/fixtures"
)

func TestBackchannelLogoutOfASession(t *testing.T) {
	for _, typ := range []string{"logout+jwt", "JWT", "Logout+JWT", "application/logout+jwt"} {
		r := apitest.NewLogoutRig(t)
		apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t), "", ""),
			http.StatusOK) // its tokens name sessions
		if got := r.Logout(apitest.Sign(t, typ, apitest.LogoutClaims())); got != http.StatusOK {
			t.Fatalf("typ %s: %d", typ, got)
		}
		apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t), "", ""), http.StatusUnauthorized)
		apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t, "sid", "session-2"), "", ""), http.StatusOK)
	}
}

// Who has stolen a key logs nobody out with it once it has been revoked. That the
// session or the subject has been revoked before is not a reason to refuse.
func TestBackchannelLogoutOfARevokedSigner(t *testing.T) {
	r := apitest.NewLogoutRig(t)
	apitest.WantStatus(t, r.Post("/v1/revocations", `{"scope":"sub","id":"alice"}`), http.StatusCreated)
	if got := r.Logout(apitest.Sign(t, "logout+jwt", apitest.LogoutClaims())); got != http.StatusOK {
		t.Errorf("of a subject that has been revoked: %d", got)
	}
	r.Node.RevokeForEver(rescind.Key{Scope: rescind.ScopeIss, Issuer: apitest.Issuer, ID: apitest.Issuer})
	if got := r.Logout(apitest.Sign(t, "logout+jwt", apitest.LogoutClaims("jti", "late"))); got != http.StatusBadRequest {
		t.Errorf("of an issuer that has been revoked: %d", got)
	}
}

// Without sid everything of the subject ends that was there when the token was
// made, and nothing later.
func TestBackchannelLogoutOfASubject(t *testing.T) {
	r := apitest.NewLogoutRig(t)
	at := time.Now().Add(-10 * time.Second)
	if got := r.Logout(apitest.Sign(t, "logout+jwt",
		apitest.LogoutClaims("sid", nil, "iat", at.Unix()))); got != http.StatusOK {
		t.Fatal(got)
	}
	apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t, "sid", "other"), "", ""),
		http.StatusUnauthorized)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t, "iat", float64(at.Unix())+0.9), "", ""),
		http.StatusUnauthorized)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t, "iat", at.Unix()+1), "", ""), http.StatusOK)
	apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t, "sub", "bob"), "", ""), http.StatusOK)
}

// TestBackchannelLogoutRefuses has the negative cases of the specification's
// conformance tests first, and then what else section 2.6 asks for.
func TestBackchannelLogoutRefuses(t *testing.T) {
	good := apitest.Sign(t, "logout+jwt", apitest.LogoutClaims())
	none := jwt.NewWithClaims(jwt.SigningMethodNone, apitest.LogoutClaims())
	unsigned, err := none.SignedString(jwt.UnsafeAllowNoneSignatureType)
	if err != nil {
		t.Fatal(err)
	}
	otherAlg, err := jwt.NewWithClaims(jwt.SigningMethodHS384,
		apitest.LogoutClaims()).SignedString(append(apitest.Secret, apitest.Secret...))
	if err != nil {
		t.Fatal(err)
	}
	one := func(pairs ...any) string { return apitest.Sign(t, "logout+jwt", apitest.LogoutClaims(pairs...)) }
	for name, raw := range map[string]string{
		"alg none":  unsigned,
		"wrong alg": otherAlg,
		"wrong aud": one("aud", "somebody-else"),
		"wrong iss": one("iss", "https://other.example"),
		"no event":  one("events", nil),
		"wrong event": one("events", map[string]any{
			"http://schemas.openid.net/event/other": map[string]any{},
		}),
		"with nonce":                 one("nonce", "n"),
		"neither sid nor sub":        one("sid", nil, "sub", nil),
		"bad signature":              good[:len(good)-6] + "AAAAAA",
		"no aud":                     one("aud", nil),
		"aud of access tokens":       one("aud", "api"),
		"no jti":                     one("jti", nil),
		"no iat":                     one("iat", nil),
		"no exp, and old":            one("exp", nil, "iat", time.Now().Add(-5*time.Minute).Unix()),
		"expired":                    one("exp", time.Now().Add(-time.Hour).Unix()),
		"issued in the future":       one("iat", time.Now().Add(time.Hour).Unix()),
		"null nonce":                 one("nonce", nullClaim{}),
		"events is an array":         one("events", []string{provider.LogoutEvent}),
		"the event is not an object": one("events", map[string]any{provider.LogoutEvent: true}),
		"an access token":            apitest.AccessToken(t),
		"typ of access tokens":       apitest.Sign(t, "at+jwt", apitest.LogoutClaims()),
		"a refresh token":            apitest.RefreshToken(t),
		"nothing like a token":       "x",
	} {
		t.Run(name, func(t *testing.T) {
			r := apitest.NewLogoutRig(t)
			if got := r.Logout(raw); got != http.StatusBadRequest {
				t.Errorf("answers %d", got)
			}
			if len(r.Node.Calls()) != 0 {
				t.Error("something was revoked")
			}
		})
	}
}

// nullClaim is a claim whose value is null.
type nullClaim struct{}

func (nullClaim) MarshalJSON() ([]byte, error) { return []byte("null"), nil }

func TestBackchannelLogoutWorksOnce(t *testing.T) {
	r := apitest.NewLogoutRig(t)
	raw := apitest.Sign(t, "logout+jwt", apitest.LogoutClaims())
	if first, second := r.Logout(raw), r.Logout(raw); first != 200 || second != 400 {
		t.Errorf("answers %d, then %d", first, second)
	}
	if got := r.Logout(apitest.Sign(t, "logout+jwt", apitest.LogoutClaims("jti", "logout-2"))); got != 200 {
		t.Errorf("another token answers %d", got)
	}
	// Also of many at the same time one is accepted at most at once.
	var all sync.WaitGroup
	var mu sync.Mutex
	codes := map[int]int{}
	raw = apitest.Sign(t, "logout+jwt", apitest.LogoutClaims("jti", "logout-3"))
	for range 16 {
		all.Go(func() {
			got := r.Logout(raw)
			mu.Lock()
			defer mu.Unlock()
			codes[got]++
		})
	}
	all.Wait()
	if codes[200] != 1 || codes[400] != 15 {
		t.Errorf("answers %v", codes)
	}
}

// A logout token is nobody's access token, and an access token called like it
// goes on.
func TestBackchannelLogoutTokensOpenNothing(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) { c.Providers = apitest.LogoutsFor("api") })
	apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t), "", ""), http.StatusOK)
	raw := apitest.Sign(t, "logout+jwt", apitest.LogoutClaims("aud", "api"))
	apitest.WantStatus(t, r.Do("GET", "/v1/check", raw, "", ""), http.StatusUnauthorized)
	if got := r.Logout(raw); got != 200 {
		t.Errorf("answers %d", got)
	}
	apitest.WantStatus(t, r.Do("GET", "/v1/check", apitest.AccessToken(t, "jti", "logout-1", "sid", "other"), "", ""),
		http.StatusOK)
}

func TestBackchannelLogoutThatCannotBeKeptMayBeTriedAgain(t *testing.T) {
	r := apitest.NewLogoutRig(t)
	raw := apitest.Sign(t, "logout+jwt", apitest.LogoutClaims())
	r.Node.Err = rescind.ErrFull
	apitest.WantOAuthError(t, r.Form("/v1/backchannel-logout", "", "logout_token="+raw), http.StatusServiceUnavailable,
		"temporarily_unavailable")
	r.Node.Err = nil
	r.Node.Verdict = rescind.Unknown
	apitest.WantOAuthError(t, r.Form("/v1/backchannel-logout", "", "logout_token="+raw), http.StatusServiceUnavailable,
		"temporarily_unavailable")
	r.Node.Verdict = rescind.Stale
	if got := r.Logout(raw); got != 200 {
		t.Errorf("answers %d", got)
	}
}

func TestBackchannelLogoutBadRequests(t *testing.T) {
	r := apitest.NewLogoutRig(t)
	raw := apitest.Sign(t, "logout+jwt", apitest.LogoutClaims())
	for _, body := range []string{
		"", "token=" + raw, "logout_token=", "logout_token=" + raw + "&logout_token=" + raw, "logout_token=%zz",
	} {
		apitest.WantOAuthError(t, r.Form("/v1/backchannel-logout", "", body), http.StatusBadRequest, "invalid_request")
	}
	apitest.WantOAuthError(t, r.Form("/v1/backchannel-logout?logout_token="+raw, "", "x=y"), http.StatusBadRequest,
		"invalid_request")
	apitest.WantOAuthError(t, apitest.New(t).Form("/v1/backchannel-logout", "", "logout_token="+raw),
		http.StatusForbidden,
		"access_denied")
	if strings.Contains(r.Log.String(), raw) {
		t.Error("the log tells the token")
	}
}

// TestBackchannelLogoutOnceInTheCluster: a logout token that one node has taken is
// refused by another.
func TestBackchannelLogoutOnceInTheCluster(t *testing.T) {
	t.Parallel()
	rigs := make([]*apitest.Rig, 2)
	nodes := make([]*cluster.Node, 2)
	for i := range nodes {
		g := &cluster.Gossip{Bind: "127.0.0.1:0"}
		if i > 0 {
			g.Join = []string{nodes[0].GossipAddr()}
		}
		n, err := cluster.Start(cluster.Config{
			Drivers: drivers.All,
			Name:    string(rune('a' + i)), DataDir: t.TempDir(), Gossip: g, JoinTimeout: time.Second,
			ServeStale: true, // Two disks are an open cluster.
			Logger:     slog.New(slog.DiscardHandler),
			EmptyUntil: fixtures.EmptyUntil(),
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { n.Close() })
		nodes[i] = n
		rigs[i] = apitest.New(t, func(c *httpapi.Config) {
			c.Node, c.Verifier, c.Providers = n, apitest.NewVerifier(t, n), apitest.LogoutsFor(apitest.RelyingParty)
		})
	}
	for _, n := range nodes {
		<-n.Ready()
	}
	raw := apitest.Sign(t, "logout+jwt", apitest.LogoutClaims())
	if got := rigs[0].Logout(raw); got != http.StatusOK {
		t.Fatalf("the first node answers %d", got)
	}
	// Another revocation that all have says that this one has arrived, too.
	apitest.WantStatus(t, rigs[0].Post("/v1/revocations?ack=1&timeout=1m", `{"scope":"jti","id":"later"}`),
		http.StatusCreated)
	if got := rigs[1].Logout(raw); got != http.StatusBadRequest {
		t.Errorf("the second node answers %d", got)
	}
	apitest.WantStatus(t, rigs[1].Do("GET", "/v1/check", apitest.AccessToken(t), "", ""), http.StatusUnauthorized)
}
