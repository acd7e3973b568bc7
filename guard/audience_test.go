package guard_test

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind/guard"
	"rescind/token"
)

func forAudiences(audiences ...string) guard.Config {
	return guard.Config{
		Issuer:    token.TrustedIssuer{Audience: audiences},
		TokenFrom: []token.Extractor{token.Bearer, token.FromCookie("other")},
	}
}

func TestLogoutWithAnotherServicesTokenGets403(t *testing.T) {
	withGuard(t, forAudiences("login"), func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		raw := mint(claims{"sub": "ada", "sid": "phone", "aud": "orders"})
		for _, handler := range []http.HandlerFunc{g.Logout, g.LogoutEverywhere} {
			answer := call(handler, "/", raw)
			want(t, answer, 403, "not logged out: it is meant for another audience")
			if strings.Contains(answer.Body.String(), "guard.Config") {
				t.Errorf("the user gets advice: %s", answer.Body)
			}
		}
		for _, err := range []error{
			g.LogoutToken(t.Context(), raw),
			errOf(g.Verifier().VerifyToEndSession(raw)),
			errOf(g.Verifier().VerifyToEndSubject(raw)),
		} {
			if wantErr(t, err, token.ErrAudience); token.Status(err) != 403 {
				t.Errorf("%v has the status %d", err, token.Status(err))
			}
		}
		want(t, call(me(g), "/", raw), 401, "audience")
		want(t, call(me(g), "/", mint(claims{"sub": "ada", "sid": "phone", "aud": "login"})), 200, "ada")

		for line := range strings.Lines(log.String()) {
			if strings.Contains(line, "Issuer.Audience") != strings.Contains(line, "token.RequireAudience") {
				t.Errorf("this advice would open the routes: %s", line)
			}
		}
		if !strings.Contains(log.String(), "token.RequireAudience") {
			t.Errorf("the log has no advice: %s", log)
		}
	})
}

func TestTheAdviceOnAudiencesWorks(t *testing.T) {
	withGuard(t, forAudiences("login", "orders"), func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
		route := g.Middleware(token.RequireAudience("login"))(http.NotFoundHandler()).ServeHTTP
		raw := mint(claims{"sub": "ada", "sid": "phone", "aud": "orders"})
		want(t, call(route, "/", raw), 401, "audience")
		want(t, call(g.Logout, "/", raw), 200, "")
		wantErr(t, errOf(g.Check(t.Context(), raw)), token.ErrRevoked)
	})
}

func TestAnotherServicesTokenBesideAValidOne(t *testing.T) {
	const longAgo = 946684800 - 600 // Package synctest starts its clock at the year 2000.
	for name, c := range map[string]struct {
		other      claims
		everywhere bool
		status     int
	}{
		"the same session": {other: claims{"sub": "ada", "sid": "phone"}, status: 200},
		"another session":  {other: claims{"sub": "ada", "sid": "laptop"}, status: 403},
		"the same user":    {other: claims{"sub": "ada", "sid": "laptop"}, everywhere: true, status: 200},
		"another user":     {other: claims{"sub": "bob", "sid": "laptop"}, everywhere: true, status: 403},
		"expired":          {other: claims{"sub": "bob", "iat": longAgo - 60, "exp": longAgo}, status: 200},
	} {
		t.Run(name, func(t *testing.T) {
			withGuard(t, forAudiences("login"), func(t *testing.T, g *guard.Guard, _ *bytes.Buffer) {
				own := mint(claims{"sub": "ada", "sid": "phone", "aud": "login", "exp": time.Now().Unix() + 60})
				r, w := httptest.NewRequest(http.MethodPost, "/", nil), httptest.NewRecorder()
				r.Header.Set("Authorization", "Bearer "+own)
				r.AddCookie(&http.Cookie{Name: "other", Value: mint(merged(c.other, claims{"aud": "orders"}))})
				if c.everywhere {
					g.LogoutEverywhere(w, r)
				} else {
					g.Logout(w, r)
				}
				want(t, w, c.status, "")
				wantErr(t, errOf(g.Check(t.Context(), own)), token.ErrRevoked)
			})
		})
	}
}
