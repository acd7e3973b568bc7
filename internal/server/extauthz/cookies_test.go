package extauthz

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
)

func TestChecksClearADeadCookie(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) { c.ForwardAuth.TokenCookie = "jwt" })
	ended := apitest.AccessToken(t, "exp", 1000, "iat", 900)
	for cookie, cleared := range map[string]bool{
		"jwt=" + ended: true, "jwt.0=" + ended[:50] + "; jwt.1=" + ended[50:]: true, "jwt=undefined": true,
		"jwt=" + apitest.RefreshToken(t): false,

		"jwt.1=" + ended[50:]:                          true,
		"jwt=undefined; jwt=" + ended:                  true,
		"jwt=undefined; jwt=" + apitest.AccessToken(t): false,
	} {
		req := httptest.NewRequest("GET", "/v1/check?optional=true", nil)
		req.Header.Set("Cookie", cookie)
		req.Header.Set("X-Forwarded-Uri", "/orders")
		overHTTP := r.Send(req)
		apitest.WantStatus(t, overHTTP, 401)
		want := overHTTP.Header()["Set-Cookie"]
		if strings.Contains(strings.Join(want, "\n"), "Path=/orders") != cleared {
			t.Errorf("%.12s: /v1/check sets %q", cookie, want)
		}

		check := requestWith(map[string]string{"cookie": cookie})
		check.Attributes.ContextExtensions = map[string]string{"optional": "true"}
		var got []string
		for _, h := range must(NewServer(r.API).Check(t.Context(), check)).GetDeniedResponse().GetHeaders() {
			if h.GetHeader().GetKey() == "Set-Cookie" {
				got = append(got, h.GetHeader().GetValue())
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%.12s: Envoy gets %q, want %q", cookie, got, want)
		}
	}
}
