package token_test

import (
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/testing/fixtures"
	"rescind/rescindtest"
	"rescind/token"
)

// refusing is a verifier whose checks are to get 503.
type refusing struct {
	*token.Verifier
	t    *testing.T
	node *rescindtest.Node
}

var needsSubject = token.TrustedIssuer{
	Issuer:        "shop",
	Algorithms:    []string{"HS256"},
	HS256Secret:   []byte("q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1uXo5NiC0eTzWb"),
	RefuseMissing: []string{"sub"},
}

func newRefusing(t *testing.T, issuer token.TrustedIssuer) refusing {
	node := rescindtest.NewNode(time.Now)
	r := newRefusingOn(t, node, issuer)
	r.node = node
	return r
}

func newRefusingOn(t *testing.T, node token.Checker, issuer token.TrustedIssuer) refusing {
	v, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Checker: node, Issuers: []token.TrustedIssuer{issuer}, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(v.Close)
	return refusing{Verifier: v, t: t}
}

// sign returns a token of the issuer "shop". It has no subject if user is "".
func (r refusing) sign(method jwt.SigningMethod, key any, user string) string {
	all := jwt.MapClaims{"iss": "shop", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Minute).Unix()}
	if user != "" {
		all["sub"] = user
	}
	raw, err := jwt.NewWithClaims(method, all).SignedString(key)
	if err != nil {
		r.t.Fatal(err)
	}
	return raw
}

func (r refusing) tokenOf(user string) string {
	return r.sign(jwt.SigningMethodHS256, needsSubject.HS256Secret, user)
}

func (r refusing) want503(raw string) {
	r.t.Helper()
	_, err := r.Observe(r.t.Context(), func() (*token.Verified, error) { return r.Verify(raw) })
	if token.Status(err) != http.StatusServiceUnavailable {
		r.t.Fatalf("the check returns %v, want a 503", err)
	}
}

func (r refusing) wantRefusal(part string) {
	r.t.Helper()
	state := r.Readiness()
	if !state.IsReady(true) || !strings.Contains(state.Refusal, part) || part == "" && state.Refusal != "" {
		r.t.Errorf("the state is %+v, want a ready one with the refusal %q", state, part)
	}
}

func (r refusing) wantUnavailable(want uint64) {
	r.t.Helper()
	if got := r.Report().CheckStats().Unavailable; got != want {
		r.t.Errorf("%d checks count as unavailable, want %d", got, want)
	}
}

// lagging is a node that is in touch, but meets no limit on its staleness.
type lagging struct{ *rescindtest.Node }

func (lagging) FreshWithin(time.Duration) bool { return false }

func (lagging) WaitFor(context.Context, string) error { return rescind.ErrBehind }

// want503Of sends a request with a good token and one header to a route.
func (r refusing) want503Of(header, value string, route ...token.Option) {
	r.t.Helper()
	request := httptest.NewRequest("GET", "/", nil)
	request.Header.Set("Authorization", "Bearer "+r.tokenOf("ada"))
	request.Header.Set(header, value)
	response := httptest.NewRecorder()
	token.Middleware(r.Verifier, route...)(http.NotFoundHandler()).ServeHTTP(response, request)
	if response.Code != http.StatusServiceUnavailable {
		r.t.Fatalf("with %s, the status is %d, want 503", header, response.Code)
	}
}

func TestA503ThatAClientCausesNeitherCountsNorHidesAnother(t *testing.T) {
	r := newRefusingOn(t, lagging{rescindtest.NewNode(time.Now)}, needsSubject)
	r.want503(r.tokenOf(""))

	r.want503Of(token.MaxStalenessHeader, "1ns")
	r.want503Of(token.MaxStalenessHeader, "1ns", token.MaxStaleness(time.Second))
	r.want503Of(token.VersionHeader, "made-up")
	r.wantRefusal("subject-claim")
	r.wantUnavailable(1)
	if counts := r.Report().CheckStats().Results; counts[token.ResultStale] != 2 || counts[token.ResultBehind] != 1 {
		t.Errorf("the results are %v", counts)
	}
}

func TestTheLimitOfARouteCountsAndIsReported(t *testing.T) {
	r := newRefusingOn(t, lagging{rescindtest.NewNode(time.Now)}, needsSubject)
	r.want503Of(token.MaxStalenessHeader, "1h", token.MaxStaleness(time.Second))
	r.wantRefusal("the route's MaxStaleness")
	r.wantUnavailable(1)
	if r.Readiness().WasStale {
		t.Error("the status of a node that is in touch would hide the refusal")
	}
}

func TestA500IsNoRefusalOfReadiness(t *testing.T) {
	r := newRefusing(t, needsSubject)
	noKey := &token.Error{Check: "key", Reason: "no key", Err: &problem.Error{Kind: problem.Unexpected}}
	_, err := r.Observe(t.Context(), func() (*token.Verified, error) { return nil, noKey })
	if token.Status(err) != http.StatusInternalServerError {
		t.Fatalf("the check returns %v, want a 500", err)
	}
	r.wantRefusal("")
	r.wantUnavailable(0)
}

func TestAMissingStatusListCountsOnlyWhileFetchesFail(t *testing.T) {
	fails := make(chan struct{})
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		select {
		case <-fails:
			http.Error(w, "down", http.StatusBadGateway)
		case <-req.Context().Done():
		}
	}))
	t.Cleanup(provider.Close)
	issuer := needsSubject
	issuer.StatusLists = []string{provider.URL + "/1"}
	r := newRefusing(t, issuer)
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"iss": "shop", "sub": "ada", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Minute).Unix(),
		"status": map[string]any{"status_list": map[string]any{"idx": 0, "uri": provider.URL + "/1"}},
	}).SignedString(issuer.HS256Secret)
	if err != nil {
		t.Fatal(err)
	}

	r.want503(raw)
	r.wantRefusal("")
	r.wantUnavailable(0)

	close(fails)
	fixtures.Eventually(t, "the refusal is reported", func() bool {
		r.want503(raw)
		return strings.Contains(r.Readiness().Refusal, "status list")
	})
	r.wantUnavailable(1)
}

func TestReadinessReportsAMissingClaimForFiveMinutesOrUntilAReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRefusing(t, needsSubject)
		r.want503(r.tokenOf(""))
		time.Sleep(5 * time.Minute)
		r.wantRefusal("subject-claim")
		time.Sleep(time.Second)
		r.wantRefusal("")

		r.want503(r.tokenOf(""))
		if err := r.SetIssuers([]token.TrustedIssuer{needsSubject}); err != nil {
			t.Fatal(err)
		}
		r.wantRefusal("")
	})
}

func TestReadinessLeavesTheNodesTroubleToItsStatus(t *testing.T) {
	r := newRefusing(t, needsSubject)
	r.node.SetTrouble(rescindtest.Trouble{NotReady: true})
	r.want503(r.tokenOf("ada"))
	r.wantRefusal("")

	r.node.SetTrouble(rescindtest.Trouble{Stale: true})
	r.want503(r.tokenOf("ada"))
	if state := r.Readiness(); !state.WasStale || !state.IsReady(true) {
		t.Errorf("after a stale check, the state is %+v", state)
	}
	r.wantUnavailable(2)
}

func TestReadinessReportsAnUnknownKeyOnlyWhileFetchesFail(t *testing.T) {
	published, _, _ := ed25519.GenerateKey(nil)
	_, unknown, _ := ed25519.GenerateKey(nil)
	var fetches atomic.Int64
	fails := make(chan struct{})
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if fetches.Add(1) == 1 {
			fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, base64.RawURLEncoding.EncodeToString(published))
			return
		}
		select {
		case <-fails:
			http.Error(w, "down", http.StatusBadGateway)
		case <-req.Context().Done():
		}
	}))
	t.Cleanup(provider.Close)
	r := newRefusing(t, token.TrustedIssuer{Issuer: "shop", Algorithms: []string{"EdDSA"}, JWKSURL: provider.URL})
	fixtures.Eventually(t, "the keys arrive", func() bool { return r.Readiness().IsReady(true) })

	raw := r.sign(jwt.SigningMethodEdDSA, unknown, "ada")
	r.want503(raw)
	r.wantRefusal("")
	r.wantUnavailable(0)

	close(fails)
	fixtures.Eventually(t, "the refusal is reported", func() bool {
		r.want503(raw)
		return strings.Contains(r.Readiness().Refusal, "the key is not known yet")
	})
	r.wantUnavailable(1)
}

func TestParseWithClaimsCountsOnlyIts503s(t *testing.T) {
	r := newRefusing(t, needsSubject)
	for _, raw := range []string{r.tokenOf("ada"), r.tokenOf(""), "forged"} {
		_, _ = r.ParseWithClaims(raw, jwt.MapClaims{}) // The counts show the results.
	}

	for result, count := range r.Report().CheckStats().Results {
		if isCounted := result == token.ResultUnknown; isCounted != (count == 1) || count > 1 {
			t.Errorf("%d checks are counted as %v", count, result)
		}
	}
	r.wantRefusal("subject-claim")
}
