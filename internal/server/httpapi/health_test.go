package httpapi_test

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/server/admin"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
	"rescind/internal/testing/fixtures"
	"rescind/internal/tokens/namekeeper"
	"rescind/token"
)

func TestReadinessNeedsSomeIssuersKeys(t *testing.T) {
	public, _, _ := ed25519.GenerateKey(nil)
	recovered := make(chan struct{})
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/down" {
			http.Error(w, "down", http.StatusBadGateway)
			return
		}
		select {
		case <-recovered:
			fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, base64.RawURLEncoding.EncodeToString(public))
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(provider.Close)
	eddsa := []string{"EdDSA"}
	down := token.TrustedIssuer{Issuer: "https://down.example", Algorithms: eddsa, JWKSURL: provider.URL + "/down"}
	slow := token.TrustedIssuer{Issuer: "https://slow.example", Algorithms: eddsa, JWKSURL: provider.URL + "/slow"}
	local := token.TrustedIssuer{Issuer: apitest.Issuer, Algorithms: []string{"HS256"}, HS256Secret: apitest.Secret}
	localEvents, downEvents := local, down
	localEvents.EventsOnly, downEvents.EventsOnly = true, true

	r := apitest.New(t)
	for _, c := range []struct {
		name    string
		issuers []token.TrustedIssuer
		ready   bool
	}{
		{"no issuers", nil, true},
		{"only a transmitter of events", []token.TrustedIssuer{downEvents}, true},
		{"one of two has keys", []token.TrustedIssuer{down, local}, true},
		{"only a transmitter has keys", []token.TrustedIssuer{down, localEvents}, false},
		{"none has keys", []token.TrustedIssuer{down, slow}, false},
	} {
		if err := r.Config.Verifier.SetIssuers(c.issuers); err != nil {
			t.Fatal(err)
		}
		rec := r.Do(http.MethodGet, "/readyz", "", "", "")
		explains := strings.Contains(rec.Body.String(), "has not fetched the keys of any issuer")
		if (rec.Code == http.StatusOK) != c.ready || r.API.Ready() != c.ready || explains == c.ready {
			t.Errorf("%s: %d %s", c.name, rec.Code, rec.Body)
		}
		wantReady(t, r, c.ready, "JWKS URL")
		apitest.WantStatus(t, r.Do(http.MethodGet, "/healthz", "", "", ""), http.StatusOK)
	}
	close(recovered)
	fixtures.Eventually(t, "the node is ready once one issuer serves its keys", r.API.Ready)
}

// wantReady fails the test unless the probe, the status, the metric and the dashboard agree. If the node is not ready,
// the status and the dashboard must name the cure.
func wantReady(t *testing.T, r *apitest.Rig, want bool, cure string) {
	t.Helper()
	status := r.Findings()
	overview := r.Page(http.MethodGet, "/", r.SignIn(apitest.AdminToken), nil).Body.String()
	for place, isReady := range map[string]bool{
		"probe":     r.Do(http.MethodGet, "/readyz", "", "", "").Code == http.StatusOK,
		"status":    apitest.Decode[admin.ClusterStatus](t, strings.NewReader(status)).Ready,
		"metric":    strings.Contains(apitest.Scrape(t, r), "\nrescind_ready 1\n"),
		"dashboard": !strings.Contains(overview, "not ready"),
	} {
		if isReady != want {
			t.Errorf("by the %s, ready is %v, want %v", place, isReady, want)
		}
	}
	if !want && (!strings.Contains(status, cure) || !strings.Contains(overview, cure)) {
		t.Errorf("the status or the overview lacks %q; the status is %s", cure, status)
	}
}

func TestANodeWhoseIssuersDoNotMatchTheListIsNotReady(t *testing.T) {
	node, err := cluster.Open(t.Context(), cluster.Config{
		Memory: &cluster.Memory{}, EmptyUntil: fixtures.EmptyUntil(), Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	verifierWith := func(subjectClaim string) *token.Verifier {
		v := apitest.NewVerifier(t, node)
		err := v.SetIssuers([]token.TrustedIssuer{{
			Issuer: apitest.Issuer, Algorithms: []string{"HS256"}, HS256Secret: apitest.Secret, SubjectClaim: subjectClaim,
		}})
		if err != nil {
			t.Fatal(err)
		}
		v.NameKeeper().Require(namekeeper.Rules{Role: namekeeper.Server})
		return v
	}
	r := apitest.New(t, func(c *httpapi.Config) { c.Node, c.Verifier = node, verifierWith("") })
	wantReady(t, r, true, "")

	// Another program declares a change, and bans a user by the new claim.
	other := verifierWith("uid").NameKeeper()
	other.Declare(time.Now().Add(time.Minute))
	other.NoteToken()
	other.Flush(t.Context())
	ban := rescind.Suspension{Issuer: apitest.Issuer, Subject: "eve"}
	if _, err := node.Suspend(t.Context(), ban, rescind.AckLocal); err != nil {
		t.Fatal(err)
	}

	r.WantCheck(apitest.AccessToken(t, "aud", nil), http.StatusServiceUnavailable)
	wantReady(t, r, false, "subject-claim")
}

func TestEachRouteCountsAndReportsIts503s(t *testing.T) {
	r := apitest.New(t)
	needsClaim := token.TrustedIssuer{
		Issuer: apitest.Issuer, Algorithms: []string{"HS256"}, HS256Secret: apitest.Secret, AllowAnyAudience: true,
		RefuseMissing: []string{"sub"},
	}
	if err := r.Config.Verifier.SetIssuers([]token.TrustedIssuer{needsClaim}); err != nil {
		t.Fatal(err)
	}

	raw := apitest.AccessToken(t, "sub", nil)
	for _, answer := range []*httptest.ResponseRecorder{
		r.Do(http.MethodGet, "/v1/check", raw, "", ""),
		r.Do(http.MethodGet, "/v1/session/events", raw, "", ""),
		r.Form("/oauth2/introspect", apitest.AdminToken, "token="+raw),
	} {
		apitest.WantStatus(t, answer, http.StatusServiceUnavailable)
	}
	apitest.WantLines(t, apitest.Scrape(t, r), `rescind_checks_total{result="unknown"} 3`)

	wantReady(t, r, true, "") // A client must not be able to fail a probe.
	status := r.Findings()
	if !strings.Contains(status, `"checks-refused"`) || !strings.Contains(status, "subject-claim") {
		t.Errorf("the status lacks the finding or its cure: %s", status)
	}
}
