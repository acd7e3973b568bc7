package issuertext

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/internal/protocol/offline"
	"rescind/token"
)

func TestFilingFailsExactlyWhereTheParentDoesNotLook(t *testing.T) {
	secretOnly := issuer{Issuer: "app", AllowNoIss: true, AllowAnyIss: true}
	login := issuer{Issuer: "login"}
	renamed := issuer{Issuer: "login", IssuerAliases: []string{"old"}}

	for name, c := range map[string]struct {
		own    issuer
		parent []issuer
		scope  rescind.Scope // Only this scope fails. 0 means that all do.
		want   string
	}{
		"an unknown parent":      {own: secretOnly},
		"the same":               {own: login, parent: []issuer{login}},
		"only a secret":          {own: secretOnly, parent: []issuer{login}, want: `"app" here, but "login"`},
		"a parent with any iss":  {own: login, parent: []issuer{secretOnly}},
		"the parent's alias":     {own: issuer{Issuer: "old"}, parent: []issuer{renamed}},
		"an own alias":           {own: renamed, parent: []issuer{{Issuer: "old"}}, want: "Issuer.Issuer"},
		"a former name":          {own: renamed, parent: []issuer{renamed, {Issuer: "old"}}},
		"two issuers as one":     {own: renamed, parent: []issuer{login, {Issuer: "old"}}, want: `but "old"`},
		"a second issuer":        {own: secretOnly, parent: []issuer{{Issuer: "app", AllowNoIss: true}, login}},
		"an issuer of its own":   {own: issuer{Issuer: "shop"}, parent: []issuer{login}},
		"only the parent's user": {own: login, parent: []issuer{{Issuer: "login", SubjectClaim: "uid"}}},
		"tokens without iss": {
			own: issuer{Issuer: "a", AllowNoIss: true}, parent: []issuer{{Issuer: "b", AllowNoIss: true}}, want: `but "b"`,
		},
		"a user claim": {
			own: issuer{Issuer: "login", SubjectClaim: "uid"}, parent: []issuer{login},
			scope: rescind.ScopeSub, want: "UserClaim",
		},
		"a further alternative": {
			own: issuer{Issuer: "login", SubjectClaim: "uid or sub"}, parent: []issuer{login},
			scope: rescind.ScopeSub, want: "UserClaim",
		},
		"a prefix": {
			own: issuer{Issuer: "login", SubjectPrefixClaim: "tenant"}, parent: []issuer{login},
			scope: rescind.ScopeSub, want: "SubjectPrefixClaim",
		},
		"a session claim": {
			own: issuer{Issuer: "login", SessionClaim: "session_id"}, parent: []issuer{login},
			scope: rescind.ScopeSID, want: "SessionClaim",
		},
	} {
		s := sides{own: []Entry{{TrustedIssuer: c.own}}, parent: c.parent}
		for _, scope := range rescind.Scopes() {
			err := s.checkParentLooksUp(rescind.Key{Scope: scope, Issuer: c.own.Issuer, ID: "x"}, true)
			hitsScope := c.scope == 0 || c.scope == scope
			fails := c.want != "" && hitsScope
			if (err != nil) != fails || (fails && !strings.Contains(err.Error(), c.want)) {
				t.Errorf("%s, %v: got %v, want %q", name, scope, err, c.want)
			}
		}
	}
}

func TestASecondIssuerWithItsOwnKeyIsNoConcernOfTheParent(t *testing.T) {
	const loginSecret, partnerSecret = "Jq8vN2xR7mK4tZ9cW3hB6yD1fL5sP0aG", "T4nE8uY2oI6pA1sD5fG9hJ3kL7zX0cVb"
	parent := issuer{Issuer: "app", AllowNoIss: true, AllowAnyIss: true}
	login := issuer{Issuer: "app", AllowNoIss: true, Algorithms: []string{"HS256"}, HS256Secret: []byte(loginSecret)}

	for name, second := range map[string]issuer{
		"an alias":        {IssuerAliases: []string{"https://partner.example"}},
		"a prefix":        {IssuerAliases: []string{"https://partner.example/*"}},
		"a user claim":    {SubjectClaim: "oid"},
		"a session claim": {SessionClaim: "session_id"},
	} {
		for _, parentAccepts := range []bool{false, true} {
			second.Issuer, second.Algorithms, second.HS256Secret = "partner", login.Algorithms, []byte(partnerSecret)
			second.HS256MoreSecrets = nil
			if parentAccepts {
				second.HS256MoreSecrets = [][]byte{[]byte(loginSecret)}
			}
			verifier, err := token.NewVerifier(t.Context(), token.VerifierConfig{
				Checker: offline.Node{Lifetime: time.Hour}, Issuers: []issuer{login, second},
				Logger: slog.New(slog.DiscardHandler),
			})
			if err != nil {
				t.Fatal(err)
			}
			defer verifier.Close()

			s := sides{
				own: []Entry{{TrustedIssuer: login}, {TrustedIssuer: second}}, parent: []issuer{parent},
				shareKey: verifier.Report().ShareKey,
			}
			scopes := rescind.Scopes()
			fails := slices.ContainsFunc(scopes[:], func(scope rescind.Scope) bool {
				return s.checkParentLooksUp(rescind.Key{Scope: scope, Issuer: second.Issuer, ID: "x"}, true) != nil
			})
			if fails != parentAccepts {
				t.Errorf("with %s, a logout fails: %v; the parent accepts the token: %v", name, fails, parentAccepts)
			}
		}
	}
}
