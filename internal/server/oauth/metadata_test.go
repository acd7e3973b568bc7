package oauth_test

import (
	"net/http"
	"strings"
	"testing"

	"rescind/internal/base/problem"
	"rescind/internal/server/httpapi"
	"rescind/internal/server/oauth"
	"rescind/internal/testing/apitest"
	"rescind/token/issuer"
	"rescind/token/signing"
)

func TestMetadataOfANodeThatIssuesNothing(t *testing.T) {
	const listener = "http://node1:8080"
	for name, want := range map[string]string{"": listener, apitest.TransmitterName: apitest.TransmitterName} {
		rec := apitest.New(t, func(c *httpapi.Config) { c.Name, c.BaseURL = name, listener }).
			Do("GET", "http://evil.example"+oauth.MetadataPath, "", "", "")
		apitest.WantStatus(t, rec, http.StatusOK)
		m := apitest.Decode[oauth.Metadata](t, rec.Body)
		if m.Issuer != want || m.Revocation != want+"/oauth2/revoke" || m.Token != "" || m.JWKS != "" {
			t.Errorf("%+v", m)
		}
	}
}

// TestChallengeLeadsToTheIssuer follows a client that knows nothing but the API.
func TestChallengeLeadsToTheIssuer(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) { c.Resource = "https://api.example/shop" })
	for _, raw := range []string{"", "two words", apitest.AccessToken(t, "aud", "other")} {
		challenge := r.Do("GET", "/v1/check", raw, "", "").Header().Get("WWW-Authenticate")
		_, at, _ := strings.Cut(challenge, `resource_metadata="`)
		if at, _, _ = strings.Cut(at, `"`); at != "https://api.example"+oauth.ResourcePath+"/shop" {
			t.Fatalf("the challenge is %s", challenge)
		}
		const want = `"resource":"https://api.example/shop","authorization_servers":["` + apitest.Issuer + `"]`
		if got := r.Do("GET", at, "", "", "").Body.String(); !strings.Contains(got, want) {
			t.Errorf("the metadata are %s", got)
		}
	}
	apitest.WantStatus(t, r.Do("GET", oauth.ResourcePath+"/other", "", "", ""), http.StatusNotFound)
}

func TestOnlyPublicDocumentsAreForEveryOrigin(t *testing.T) {
	r := apitest.NewTransmittingRig(t)
	for path, want := range map[string]string{
		"/.well-known/jwks.json": "*", oauth.MetadataPath: "*", oauth.ResourcePath: "*", "/metrics": "", "/readyz": "",
		"/v1/check": "",
	} {
		if got := r.Do("GET", path, "", "", "").Header().Get("Access-Control-Allow-Origin"); got != want {
			t.Errorf("%s is for %q", path, got)
		}
	}
}

// TestMetadata is RFC 8414, as clients read it that know the issuer alone.
func TestMetadata(t *testing.T) {
	r := apitest.NewIssuingRig(t, issuer.AnyNumber)
	rec := r.Do("GET", "/.well-known/oauth-authorization-server", "", "", "")
	apitest.WantStatus(t, rec, http.StatusOK)
	m := apitest.Decode[oauth.Metadata](t, rec.Body)
	if m.Issuer != "https://own.example" || m.Token != "https://own.example/oauth2/token" ||
		m.JWKS != "https://own.example/.well-known/jwks.json" {
		t.Errorf("%+v", m)
	}
	apitest.WantProblem(t, r.Do("GET", "/.well-known/oauth-authorization-server/other", "", "", ""), problem.NotFound, "")
	apitest.WantProblem(t, apitest.New(t).Do("GET", "/.well-known/oauth-authorization-server", "", "", ""),
		problem.NotFound, "")

	keys, err := signing.Generate()
	below := apitest.New(t, func(c *httpapi.Config) {
		if err == nil {
			c.Sessions, err = issuer.New(
				issuer.Config{Issuer: "https://own.example/x/", Keys: keys, Checker: c.Node, Revoker: c.Node},
			)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	apitest.WantStatus(t, below.Do("GET", "/.well-known/oauth-authorization-server/x", "", "", ""), http.StatusOK)
}
