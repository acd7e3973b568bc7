package followguard_test

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/proc"
	"rescind/token"
)

// A logout at a gateway either ends the token at the login service, or fails and names the setting.
func TestAGatewayReportsALogoutThatItsParentDoesNotLookUp(t *testing.T) {
	t.Parallel()
	const iss = "https://login.example"
	login := token.TrustedIssuer{Issuer: iss}
	p := newParent(t, guard.Config{Issuer: login}, "FOLLOW_WRITES=allow")

	ofSessions := []string{"Logout", "LogoutToken", "LogoutSession"}
	ofUsers := []string{"LogoutEverywhere", "LogoutUser", "Suspend"}
	for setting, c := range map[string]struct {
		own   guard.Config
		fails []string
	}{
		"none":      {own: guard.Config{Issuer: login}},
		"no name":   {},
		"UserClaim": {own: guard.Config{Issuer: login, UserClaim: "uid"}, fails: ofUsers},
		"issuer's name": {
			own:   guard.Config{Issuer: token.TrustedIssuer{Issuer: "gateway", IssuerAliases: []string{iss}}},
			fails: slices.Concat(ofSessions, ofUsers),
		},
		"SessionClaim": {
			own:   guard.Config{Issuer: token.TrustedIssuer{Issuer: iss, SessionClaim: "session_id"}},
			fails: ofSessions,
		},
	} {
		for name, open := range bothImports {
			t.Run(setting+"/"+name, func(t *testing.T) {
				t.Parallel()
				g := mustOpen(t, open, c.own, p.follow()...)
				for _, way := range slices.Concat(ofSessions, ofUsers) {
					id := t.Name() + way
					raw := sign(t, 30*time.Minute, jwt.MapClaims{
						"iss": iss, "iat": time.Now().Unix(), "sub": id, "sid": id, "uid": "u" + id, "session_id": "s" + id,
					})
					fails := slices.Contains(c.fails, way)
					status, err := logOutBy(t, g, way, raw)
					switch {
					case !fails:
						must(t, err)
						awaitCheck(t, p.Guard, raw, rescind.ErrRevoked)
					case err != nil:
						wantError(t, err, setting)
					}
					if fails != (status == http.StatusServiceUnavailable) {
						t.Errorf("%s answers %d", way, status)
					}
				}
			})
		}
	}
}

func TestAGatewaysAdminAPIReportsALogoutThatItsParentDoesNotLookUp(t *testing.T) {
	t.Parallel()
	const adminToken = "an-admin-token-for-tests"
	tokenFile := filepath.Join(t.TempDir(), "admin.token")
	fixtures.ReplaceFile(t, tokenFile, adminToken)
	login := guard.Config{Issuer: token.TrustedIssuer{Issuer: "https://login.example"}}
	p := newParent(t, login, "FOLLOW_WRITES=allow")

	misnamed := guard.Config{Issuer: token.TrustedIssuer{Issuer: "gateway", IssuerAliases: []string{login.Issuer.Issuer}}}
	for want, own := range map[int]guard.Config{http.StatusCreated: login, http.StatusServiceUnavailable: misnamed} {
		addr, err := proc.FreeAddr()
		must(t, err)
		mustOpen(t, auto.Open, own, p.follow("ADMIN_ADDR="+addr, "ADMIN_TOKEN_FILE="+tokenFile)...)

		url := "http://" + addr + "/v1/revocations?timeout=1m"
		request, err := http.NewRequest(http.MethodPost, url, strings.NewReader(`{"scope": "sub", "id": "ada"}`))
		must(t, err)
		request.Header.Set("Authorization", "Bearer "+adminToken)
		request.Header.Set("Content-Type", "application/json")
		request.Close = true
		answer, err := http.DefaultClient.Do(request)
		must(t, err)
		answer.Body.Close()
		if answer.StatusCode != want {
			t.Errorf("with the issuer %q, the admin API answers %d, want %d", own.Issuer.Issuer, answer.StatusCode, want)
		}
	}
}

// logOutBy ends raw with the handler or method that way names. A handler returns only a status.
func logOutBy(t *testing.T, g *guard.Guard, way, raw string) (status int, err error) {
	t.Helper()
	ctx := t.Context()
	caller, err := g.Check(ctx, raw)
	must(t, err)

	handlers := map[string]http.HandlerFunc{"Logout": g.Logout, "LogoutEverywhere": g.LogoutEverywhere}
	if handler := handlers[way]; handler != nil {
		request := httptest.NewRequest(http.MethodPost, "/", nil)
		request.Header.Set("Authorization", "Bearer "+raw)
		answer := httptest.NewRecorder()
		handler(answer, request)
		t.Logf("%s answers %d: %s", way, answer.Code, answer.Body)
		return answer.Code, nil
	}

	methods := map[string]func() error{
		"LogoutToken":   func() error { return g.LogoutToken(ctx, raw) },
		"LogoutSession": func() error { return g.LogoutSession(ctx, caller.Token.Session) },
		"LogoutUser":    func() error { return g.LogoutUser(ctx, caller.Token.Subject) },
		"Suspend":       func() error { return g.Suspend(ctx, caller.Token.Subject) },
	}
	err = answered(methods[way])
	return token.Status(err), err
}
