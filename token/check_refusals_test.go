package token

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rescind"
	"rescind/internal/testing/fixtures"
	"rescind/token/internal/tokentest"
)

// A cached token follows the start time in both directions, and its check allocates nothing.
func TestPredatedIsNotCached(t *testing.T) {
	n := newNode(atEpoch)
	v, raw := newVerifier(t, n, nil, hsIssuer()), signHS(hsHeader, payload(""))
	for _, want := range []error{nil, ErrPredated, nil} {
		if n.Override = rescind.Valid; want != nil {
			n.Override = rescind.Predated
		}
		_, err := v.VerifyFresh(t.Context(), raw, Freshness{AcceptStale: true})
		wantError(t, err, want)
	}
	v = newVerifier(t, nil, func(c *VerifierConfig) { c.Checker = predating{} }, hsIssuer())
	noIat := signHS(hsHeader, strings.Replace(payload(""), `"iat"`, `"other"`, 1))
	for _, raw := range []string{raw, noIat} {
		if allocs := testing.AllocsPerRun(100, func() { v.Verify(raw) }); allocs != 0 {
			t.Errorf("a cached check of a predated token allocates %v times", allocs)
		}
	}
}

func TestAPredatedTokenIsLoggedOnce(t *testing.T) {
	var log strings.Builder
	v := newVerifier(t, nil, func(c *VerifierConfig) {
		c.Checker, c.Logger = predating{}, slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	}, hsIssuer())
	for range 3 {
		v.Verify(signHS(hsHeader, payload("")))
	}
	if strings.Count(log.String(), "only for a first deployment") != 1 {
		t.Errorf("want one warning:\n%s", &log)
	}
}

type predating struct{}

func (predating) Check(rescind.Token) rescind.Verdict { return rescind.Predated }

func TestOptionalRefusesAPredatedToken(t *testing.T) {
	v := newVerifier(t, nil, func(c *VerifierConfig) { c.Checker = predating{} }, hsIssuer())
	r := heldRig{handler: Middleware(v, Optional())(http.NotFoundHandler())}
	wantRefusal(t, r.get("Bearer", signHS(hsHeader, payload("")), nil), "problem:predated")
}

func TestPredatedProofNeedsNoNewLogin(t *testing.T) {
	issuer, once := hsIssuer(), tokentest.NewConsumer(newNode(atEpoch))
	issuer.SenderConstrained, once.Fail = BoundCheck, rescind.ErrPredated
	v := newVerifier(t, nil, func(c *VerifierConfig) { c.Checker = once }, issuer)
	r := heldRig{fixtures.NewProofClient(), Middleware(v)(http.NotFoundHandler())}
	raw := signHS(hsHeader, payload(fmt.Sprintf(`"cnf":{"jkt":%q}`, r.holder.Confirmation()["jkt"])))
	proof := r.holder.Proof(fixtures.ProofClaims("GET", "https://api.example/things", raw, epoch))
	wantRefusal(t, r.get("DPoP", raw, nil, proof), "send a new proof")
}

func wantRefusal(t *testing.T, got *httptest.ResponseRecorder, text string) {
	t.Helper()
	if got.Code != http.StatusUnauthorized || !strings.Contains(got.Body.String(), text) {
		t.Errorf("got %d %s, want 401 with %q", got.Code, got.Body, text)
	}
}
