package httpapi_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rescind/internal/logout"
	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
)

var adminEndpoints = [][2]string{{"POST", "/v1/revocations"}, {"GET", "/v1/cluster"}, {"POST", "/oauth2/introspect"}}

func TestAdminIsClosedWithoutAToken(t *testing.T) {
	r := apitest.New(t, func(c *httpapi.Config) { c.AdminToken = nil })
	for _, e := range adminEndpoints {
		for _, bearer := range []string{"", apitest.AdminToken, "AAAAAAAAAAAAAAAAAAAAAA"} {
			rec := r.Do(e[0], e[1], bearer, "application/json", `{"scope":"jti","id":"x"}`)
			apitest.WantStatus(t, rec, http.StatusForbidden)
			if !strings.Contains(rec.Body.String(), "has no admin") {
				t.Error(rec.Body)
			}
		}
	}
	if len(r.Node.Calls()) != 0 {
		t.Error("something was revoked")
	}
}

func TestAdminRefusesAnythingButTheToken(t *testing.T) {
	for name, headers := range map[string][]string{
		"none":         nil,
		"wrong":        {"Bearer wrong-token-0123456789"},
		"prefix":       {"Bearer " + apitest.AdminToken[:len(apitest.AdminToken)-1]},
		"longer":       {"Bearer " + apitest.AdminToken + "a"},
		"two headers":  {"Bearer " + apitest.AdminToken, "Bearer " + apitest.AdminToken},
		"two schemes":  {"Basic eDp5", "Bearer " + apitest.AdminToken},
		"other scheme": {"Token " + apitest.AdminToken},
		"bare":         {apitest.AdminToken},
		"comma":        {"Bearer " + apitest.AdminToken + ", Bearer x"},
	} {
		t.Run(name, func(t *testing.T) {
			r := apitest.New(t)
			for _, e := range adminEndpoints {
				req := httptest.NewRequest(e[0], e[1]+"?access_token="+apitest.AdminToken,
					strings.NewReader(`{"scope":"jti","id":"x"}`))
				req.Header["Authorization"] = headers
				req.Header.Set("Content-Type", "application/json")
				req.AddCookie(&http.Cookie{Name: "token", Value: apitest.AdminToken})
				rec := r.Send(req)
				apitest.WantStatus(t, rec, http.StatusUnauthorized)
				if got := rec.Header().Get("WWW-Authenticate"); !strings.HasPrefix(got, `Bearer realm="rescind-admin"`) {
					t.Errorf("WWW-Authenticate %q", got)
				}
			}
			if len(r.Node.Calls()) != 0 {
				t.Error("something was revoked")
			}
			metrics := r.Do("GET", "/metrics", "", "", "").Body.String()
			if !strings.Contains(metrics, "rescind_admin_refused_total 3") {
				t.Error("refusals are not counted")
			}
			if n := strings.Count(r.Log.String(), "admin request refused"); n == 0 || n > 3 {
				t.Errorf("%d log lines about refusals", n)
			}
		})
	}
}

func TestAdminSchemeIgnoresCase(t *testing.T) {
	r := apitest.New(t)
	req := httptest.NewRequest("GET", "/v1/cluster", nil)
	req.Header.Set("Authorization", "bEARER "+apitest.AdminToken)
	apitest.WantStatus(t, r.Send(req), http.StatusOK)
}

// An empty file must not become a node whose admin token is empty.
func TestNewRefusesWeakAdminTokens(t *testing.T) {
	for _, weak := range []string{
		"", "short", "fifteen-bytes..", apitest.AdminToken + "\n", " " + apitest.AdminToken, "with blanks in the middle",
		"umlaut-ä-0123456789",
	} {
		_, err := httpapi.New(httpapi.Config{Node: apitest.NewFakeNode(),
			Verifier: apitest.NewVerifier(t, apitest.NewFakeNode()), AdminToken: []byte(weak)})
		if err == nil {
			t.Errorf("%q was accepted", weak)
		} else if weak != "" && strings.Contains(err.Error(), weak) {
			t.Errorf("the error tells the token: %v", err)
		}
	}
}

func TestNewRefusesBadConfigs(t *testing.T) {
	good := httpapi.Config{Node: apitest.NewFakeNode(), Verifier: apitest.NewVerifier(t, apitest.NewFakeNode())}
	if _, err := httpapi.New(good); err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*httpapi.Config){
		"no node":           func(c *httpapi.Config) { c.Node = nil },
		"no verifier":       func(c *httpapi.Config) { c.Verifier = nil },
		"endless lifetime":  func(c *httpapi.Config) { c.MaxLifetime = 1 << 62 },
		"negative lifetime": func(c *httpapi.Config) { c.MaxLifetime = -1 },
		"endless wait":      func(c *httpapi.Config) { c.AckTimeout = logout.MaxWait + 1 },
		"negative wait":     func(c *httpapi.Config) { c.AckTimeout = -1 },
	} {
		bad := good
		change(&bad)
		if _, err := httpapi.New(bad); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}
