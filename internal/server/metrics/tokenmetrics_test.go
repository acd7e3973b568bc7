package metrics_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
	"rescind/internal/testing/fixtures"
	"rescind/token"
	"rescind/token/issuer"
)

func TestTokenMetrics(t *testing.T) {
	down := httptest.NewServer(http.NotFoundHandler())
	defer down.Close()
	v, err := token.NewVerifier(t.Context(), token.VerifierConfig{
		Issuers: []token.TrustedIssuer{{Issuer: apitest.Issuer, Algorithms: []string{"ES256"}, JWKSURL: down.URL}},
		Checker: apitest.NewFakeNode(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(v.Close)
	r := apitest.New(t, func(c *httpapi.Config) {
		c.Verifier = v
		c.Issued = func() issuer.Stats { return issuer.Stats{Refreshed: 3, Retried: 2, Reused: 1} }
	})
	fixtures.Eventually(t, "the failed fetch is counted", func() bool {
		return strings.Contains(apitest.Scrape(t, r), `rescind_jwks_failures_total{issuer="`+apitest.Issuer+`"} 1`)
	})
	apitest.WantLines(t, apitest.Scrape(t, r), `rescind_jwks_age_seconds{issuer="`+apitest.Issuer+`"} +Inf`,
		`rescind_refreshes_total 3`,
		`rescind_refresh_retries_total 2`, `rescind_refresh_reuses_total 1`)
	if strings.Contains(apitest.Scrape(t, apitest.New(t)), "rescind_refresh") {
		t.Error("refreshes are counted where there is no issuer")
	}
}
