package logout_test

import (
	"log/slog"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/internal/logout"
	"rescind/rescindtest"
	"rescind/token"
)

// TestPlan checks each cell of the table in plan.go, by its effect on three other tokens of the user. One has the same
// session, one is older, and one is newer than everything that has happened to the presented token.
func TestPlan(t *testing.T) {
	for _, row := range []struct{ token, logout, everywhere string }{
		{"is not genuine", "", ""},
		{"has logged out everywhere", "session older", "session older"},
		{"has expired", "session", ""},
		{"has logged out", "session", "session older"},
		{"is valid", "session", "session older newer"},
	} {
		for everywhere, want := range map[bool]string{false: row.logout, true: row.everywhere} {
			synctest.Test(t, func(t *testing.T) {
				ended, err := endedBy(t, row.token, everywhere)
				status := 200
				switch {
				case want == "":
					status = 401
				case everywhere && row.token == "has logged out":
					status = 403
				}
				if ended != want || token.Status(err) != status {
					t.Errorf("a token that %s, everywhere %v: %q has ended (%v), want %q", row.token, everywhere, ended, err, want)
				}
			})
		}
	}
}

// endedBy logs out a token in the given state, and names the other tokens that are refused afterwards.
func endedBy(t *testing.T, state string, everywhere bool) (string, error) {
	secret := []byte(strings.Repeat("0123456789abcdef", 2))
	k := rescindtest.New(t, token.TrustedIssuer{
		Issuer: "app", Audience: []string{"api"}, Algorithms: []string{"HS256"}, HS256Secret: secret,
	})
	mint := func(session string, lasts time.Duration) string {
		k.Clock.Advance(10 * time.Minute)
		now := k.Clock.Now()
		raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
			"iss": "app", "aud": "api", "sub": "ada", "sid": session, "iat": now.Unix(), "exp": now.Add(lasts).Unix(),
		}).SignedString(secret)
		if err != nil {
			t.Fatal(err)
		}
		return raw
	}
	service := logout.New(k.Node, k.Verifier, slog.New(slog.DiscardHandler))
	logOut := func(raw string, everywhere bool) error {
		r := httptest.NewRequest("POST", "/logout", nil)
		r.Header.Set("Authorization", "Bearer "+raw)
		_, err := service.Serve(httptest.NewRecorder(), r, logout.Route{Everywhere: everywhere}, logout.Sender{})
		return err
	}

	others := map[string]string{"older": mint("tablet", time.Hour), "session": mint("phone", time.Hour)}
	presented := mint("phone", time.Hour)
	switch state {
	case "is not genuine":
		presented += "A"
	case "has expired":
		presented = mint("phone", time.Second)
	case "has logged out", "has logged out everywhere":
		if err := logOut(presented, state != "has logged out"); err != nil {
			t.Fatal(err)
		}
	}
	others["newer"] = mint("laptop", time.Hour)

	err := logOut(presented, everywhere)
	var ended []string
	for _, name := range []string{"session", "older", "newer"} {
		if _, refusal := k.Verifier.Verify(others[name]); refusal != nil {
			ended = append(ended, name)
		}
	}
	return strings.Join(ended, " "), err
}
