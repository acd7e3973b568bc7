package apiwindow

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/apitest"
)

// selfRenewingAPI has no refresh token: its route /renew takes the token itself. A logout ends all tokens.
type selfRenewingAPI struct {
	renewsDead bool   // The route /renew ignores logouts.
	alsoGives  string // The login sets this cookie too.
	alsoSays   string // If it is set, the login answers in JSON, with these members too.
	refusal    int    // If it is set, /renew answers a request without a token with this status.

	tokens apitest.API
}

func (a *selfRenewingAPI) tokenOf(r *http.Request) string {
	return cmp.Or(strings.TrimPrefix(apitest.BearerOf(r), "Token "), apitest.CookieOf(r, "s"))
}

func (a *selfRenewingAPI) issue(w http.ResponseWriter, _ *http.Request) {
	apitest.SetCookies(w, a.alsoGives)
	if a.alsoSays != "" {
		fmt.Fprintf(w, `{"token":%q,%s}`, a.tokens.Issue(), a.alsoSays)
		return
	}
	fmt.Fprint(w, a.tokens.Issue())
}

func (a *selfRenewingAPI) serve(t *testing.T) apiclient.Description {
	a.tokens.EndsAll = true
	mux := apitest.Routes(a.issue, a.tokens.EndBearer, func(_ http.ResponseWriter, r *http.Request) bool {
		return a.tokens.IsLive(a.tokenOf(r))
	})
	mux.HandleFunc("POST /renew", func(w http.ResponseWriter, r *http.Request) {
		switch token := a.tokenOf(r); {
		case token == "":
			w.WriteHeader(cmp.Or(a.refusal, http.StatusUnauthorized))
		case a.renewsDead || a.tokens.IsLive(token):
			a.issue(w, r)
		default:
			w.WriteHeader(http.StatusUnauthorized)
		}
	})

	d := apitest.Serve(t, mux)
	d.Refresh = "POST /renew"
	return d
}

func TestATokenThatRenewsItself(t *testing.T) {
	t.Parallel()
	for name, place := range map[string]func(*apiclient.Description){
		"as a bearer token":     func(*apiclient.Description) {},
		"in a cookie":           func(d *apiclient.Description) { d.TokenTo = "cookie:s" },
		"with another scheme":   func(d *apiclient.Description) { d.Headers = []string{"Authorization: Token {token}"} },
		"beside another header": func(d *apiclient.Description) { d.RefreshHeaders = []string{"Origin: here"} },
	} {
		for renewsDead, want := range map[bool]string{
			false: "; --refresh refused it too",
			true:  "failed: the logged-out token still renews itself",
		} {
			inVirtualTime(t, fmt.Sprint(name, ", faulty: ", renewsDead), func(t *testing.T) {
				d := (&selfRenewingAPI{renewsDead: renewsDead}).serve(t)
				place(&d)
				r, err := measureOnce(t, d)
				if (err != nil) != renewsDead {
					t.Errorf("the error is %v", err)
				}
				expectText(t, r.Text(), want, "POST /renew with the token itself")
			})
		}
	}
}

func TestTheVerdictNamesSecretsBesideATokenThatRenewsItself(t *testing.T) {
	t.Parallel()
	const (
		keep     = `"keep":"0123456789abcdef"`
		harmless = `"expires_in":60,"expires_at":"2030-01-01T00:00:00Z","token_type":"Bearer",` +
			`"user":{"name":"Ada King of Lovelace","email":"lovelace@example.com"}`
	)
	for _, test := range []struct{ says, body, header, untried string }{
		{says: `"renewal":"short"`, untried: "json:renewal"},
		{says: keep + `,"sid":"short",` + harmless, untried: "json:keep, json:sid"},
		{says: keep, header: "Authorization: Bearer {token}", untried: "json:keep"},
		{says: keep, body: " r={json:keep}"},
		{says: harmless},
	} {
		inVirtualTime(t, fmt.Sprint(test), func(t *testing.T) {
			d := (&selfRenewingAPI{alsoSays: test.says}).serve(t)
			d.Refresh += test.body
			if test.header != "" {
				d.RefreshHeaders = []string{test.header}
			}
			verdict := mustMeasure(t, d, oneLogout).Conclusion
			if test.untried != "" {
				expectText(t, verdict, "a refresh token ("+test.untried+") was not tried", "with a placeholder")
			} else if strings.Contains(verdict, "not tried") {
				t.Error(verdict)
			}
		})
	}
}

func TestTheTokenStaysAwayFromARefreshThatHasFailed(t *testing.T) {
	inVirtualTime(t, "if the login has a refresh token", func(t *testing.T) {
		d := (&selfRenewingAPI{alsoGives: "refresh=opaque"}).serve(t)
		_, err := measureOnce(t, d)
		expectText(t, fmt.Sprint(err), "the refresh is refused", "--refresh-header 'Authorization: Bearer {token}'")

		d.RefreshHeaders = []string{"Authorization: Bearer {token}"}
		expectText(t, mustMeasure(t, d, oneLogout).Conclusion, "the refresh token was refused")
	})
	for _, status := range []int{http.StatusTooManyRequests, http.StatusServiceUnavailable} {
		inVirtualTime(t, fmt.Sprint("with ", status), func(t *testing.T) {
			_, err := measureOnce(t, (&selfRenewingAPI{refusal: status}).serve(t))
			expectText(t, fmt.Sprint(err), fmt.Sprint("answers ", status), "must work before a logout")
		})
	}
}
