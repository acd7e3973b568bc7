package token_test

import (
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
	v, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Checker: node, Issuers: []token.TrustedIssuer{issuer}, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(v.Close)
	return refusing{Verifier: v, t: t, node: node}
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
	if !state.IsReady() || !strings.Contains(state.Refusal, part) || part == "" && state.Refusal != "" {
		r.t.Errorf("the state is %+v, want a ready one with the refusal %q", state, part)
	}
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
	if state := r.Readiness(); !state.WasStale || !state.IsReady() {
		t.Errorf("after a stale check, the state is %+v", state)
	}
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
	fixtures.Eventually(t, "the keys arrive", func() bool { return r.Readiness().IsReady() })

	raw := r.sign(jwt.SigningMethodEdDSA, unknown, "ada")
	r.want503(raw)
	r.wantRefusal("")

	close(fails)
	fixtures.Eventually(t, "the refusal is reported", func() bool {
		r.want503(raw)
		return strings.Contains(r.Readiness().Refusal, "the key is not known yet")
	})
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
