package httpapi_test

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rescind/internal/testing/apitest"
	"rescind/internal/testing/fixtures"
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
		apitest.WantStatus(t, r.Do(http.MethodGet, "/healthz", "", "", ""), http.StatusOK)
	}
	close(recovered)
	fixtures.Eventually(t, "the node is ready once one issuer serves its keys", r.API.Ready)
}
