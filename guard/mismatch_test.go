package guard_test

import (
	"bytes"
	"maps"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/token"
)

func merged(all ...claims) claims {
	sum := claims{}
	for _, c := range all {
		maps.Copy(sum, c)
	}
	return sum
}

const wrongKeyWarning = "matches none of this service's keys"

var serverSetting = regexp.MustCompile(`tokens\.\w|allow-|-lifetime|-window|-claim|-aliases|require_type`)

func TestEachMismatchIsLoggedOnceWithItsCure(t *testing.T) {
	const start, day = 946684800, 86400 // Package synctest starts its clock at the year 2000.
	type issuer = token.TrustedIssuer
	for name, c := range map[string]struct {
		claims claims
		issuer issuer
		cure   string
	}{
		"none":                {},
		"expiry":              {claims: claims{"iat": start - 7200, "exp": start - 3600}},
		"a stated lifetime":   {claims: claims{"iat": nil}, issuer: issuer{AccessLifetime: time.Hour}},
		"a renewal keeps iat": {claims: claims{"iat": start - day}, cure: "a new iat"},
		"remember me":         {claims: claims{"exp": start + 30*day}, cure: "guard.Config.Lifetime"},
		"no exp":              {claims: claims{"exp": nil}, cure: "guard.Config.Issuer.AllowNoExp"},
		"no sid":              {claims: claims{"sid": nil}, cure: "random sid"},
		"a constant sid":      {claims: claims{"sid": "web"}},
		"a zero sid":          {claims: claims{"sid": "0000-00"}, cure: "each login a random sid"},
		"the user as sid":     {claims{"sid": 7, "uid": 7}, issuer{SubjectClaim: "uid"}, "each login a random sid"},
		"a constant sub":      {claims: claims{"sub": "login"}},
		"a user beside sub":   {claims: claims{"UserId": "ada"}, cure: "guard.Config.UserClaim"},
		"an object in sub":    {claims: claims{"sub": claims{"id": 1}}, cure: "guard.Config.UserClaim"},
		"times as text":       {claims: claims{"exp": "2000-01-02T00:00:00Z"}, cure: "CheckClaims"},
		"milliseconds":        {claims: claims{"iat": start * 1000}, cure: "seconds"},
		"a fast clock":        {claims: claims{"nbf": start + 600}, cure: "nbf"},
		"a nonce":             {claims: claims{"iss": "shop", "nonce": "n"}, cure: "guard.Config.Issuer.AllowIDTokens"},
		"a refresh token":     {claims: claims{"type": "refresh"}, cure: "Guard.Rotate"},
		"a large token":       {claims: claims{"roles": strings.Repeat("r", 30_000)}, cure: "CheckClaims"},
		"another iss":         {claims{"iss": "shop"}, issuer{Issuer: "api"}, "guard.Config.Issuer.IssuerAliases"},
		"another aud":         {claims{"aud": "shop"}, issuer{Audience: []string{"api"}}, "guard.Config.Issuer.Audience"},
		"HS512":               {cure: "64 bytes"},
	} {
		t.Run(name, func(t *testing.T) {
			withGuard(t, guard.Config{Issuer: c.issuer}, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
				method := jwt.SigningMethodHS256
				if name == "HS512" {
					method = jwt.SigningMethodHS512
				}
				send := func(key []byte) {
					for n := range 25 {
						call(me(g), "/", mintWith(method, key, merged(claims{"sub": n, "sid": 100 + n}, c.claims)))
					}
				}
				send(longSecret)
				if got := log.String(); strings.Count(got, "\n") != strings.Count(got, wrongKeyWarning) {
					t.Fatalf("forged tokens are logged: %s", log)
				}
				log.Reset()
				send(secret)
				got := log.String()
				if strings.Count(got, "\n") != min(len(c.cure), 1) || !strings.Contains(got, c.cure) ||
					serverSetting.MatchString(got) {
					t.Errorf("want the cure %q, once and in fields of Config; the log has: %s", c.cure, got)
				}
			})
		})
	}
}

func TestWrongSecretIsLoggedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		keys     [][]byte
		warnings int
	}{
		"no token fits":           {keys: [][]byte{longSecret, longSecret}, warnings: 1},
		"a forger follows a user": {keys: [][]byte{secret, longSecret}},
	} {
		t.Run(name, func(t *testing.T) {
			withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
				for _, key := range c.keys {
					call(me(g), "/", mintWith(jwt.SigningMethodHS256, key, claims{"sub": "ada", "sid": "phone"}))
				}
				if got := strings.Count(log.String(), wrongKeyWarning); got != c.warnings {
					t.Errorf("got %d warnings, want %d: %s", got, c.warnings, log)
				}
			})
		})
	}
}

func TestWarningsOfALogoutNameFields(t *testing.T) {
	withGuard(t, guard.Config{}, func(t *testing.T, g *guard.Guard, log *bytes.Buffer) {
		want(t, call(me(g), "/", mint(claims{"id": 7})), 200, "")
		log.Reset()
		wantText(t, g.LogoutUser(t.Context(), "7"), "UserClaim")
		if got := log.String(); serverSetting.MatchString(got) || !strings.Contains(got, "guard.Config.UserClaim") {
			t.Errorf("the log has: %s", got)
		}
	})
}
