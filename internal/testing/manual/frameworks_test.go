package manual_test

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"

	"rescind/internal/tokens/preset"
)

const frameworksIntroduction = `# Keep the tokens that your framework mints

<!-- made by: make generate -->

Rescind can log out the tokens that your application issues today. Name your library's preset and its key:

~~~yaml
tokens:
  issuers:
    - issuer: app
      preset: simplejwt
      hs256-secret-file: /etc/rescind/jwt.secret # or jwks-file, or jwks-url
~~~

~issuer~ is the tokens' ~iss~, or any name if they have none. A preset fills in the
[fields](configuration.md#entries-of-tokensissuers) below. A field that you write out wins, even ~false~.
Only one entry may have ~allow-no-iss~. In Go, set ~TrustedIssuer.Preset~.

A preset whose tokens have no session also sets ~allow-missing: [sid]~. Tokens without a user get 503 until you add
~sub~ or set ~subject-claim~.

A preset whose tokens have ~aud~ does not start without ~audience~ or ~allow-any-audience~, except in a guard with a
secret. The presets ~keycloak~, ~okta~ and ~cognito~ also need [~auth-time~](../server/issuers.md).

If your library is missing or you changed its claims, ~rescind issuers suggest < token.txt~ prints an entry for your
token.

## The entries

"Key" is where your application keeps what goes into the key file.
`

const frameworksLogouts = `
## What a logout ends

Revoking a token ends that token. "Log out everywhere" ends all tokens that the user has so far, and a login in a later
second works. What else ends depends on the refresh token:

- **JWT:** your refresh route must ask ~/v1/check?require_type=refresh~ before it refreshes.
- **Private:** Rescind cannot check it. For "log out everywhere", end it at the issuer too, or it keeps getting tokens.
- **None:** if you added refresh JWTs with the same key, give them ~"type": "refresh"~, or they pass as access tokens.

With ~sid~, a random value that all tokens of one login share, "log out this device" ends the session. With ~jti~, you
can revoke a token by its ID, and two logins within a second get different tokens.
`

const frameworksEvidence = `
Presets that were run have a test in ~examples/providers~ against a real node, or in the
[examples for Gin and chi](../library/web-frameworks.md). Debian 12 lacks tymon/jwt-auth and jsonwebtoken, so
~.ci/nightly frameworks~ skips those unless you install them.

## Notes

`

// TestFrameworksPage generates docs/reference/frameworks.md from the table of presets.
func TestFrameworksPage(t *testing.T) {
	entries := header("preset", "library", "`issuer`", "key", "fills in")
	logouts := header("preset", "refresh token", "this device", "everywhere", "claim to add", "checked")
	notes := ""
	for _, p := range preset.All() {
		entries += row(code(p.Name), p.Title, code(p.Issuer), cmp.Or(p.Key, "discovered"), filledFields(p))
		refresh := map[preset.Refresh]string{
			preset.NoRefresh: "none", preset.RefreshJWT: "JWT", preset.RefreshExpired: "JWT, the expired token",
			preset.RefreshPrivate: "private",
		}[p.Refresh]
		device, everywhere := "the token", "the user"
		if p.NamesSession {
			device = "the session"
		}
		if !p.NamesUser {
			everywhere = "fails"
		}
		logouts += row(code(p.Name), refresh, device, everywhere, p.Add, p.Evidence)
		if p.Note != "" {
			notes += fmt.Sprintf("- %s: %s\n", code(p.Name), p.Note)
		}
	}
	text := strings.NewReplacer("~", "`").Replace
	want := text(frameworksIntroduction) + entries + text(frameworksKinds) + otherTokensTable() +
		text(frameworksLogouts) + logouts + text(frameworksEvidence) + notes
	if *update {
		if err := os.WriteFile(root+"/docs/reference/frameworks.md", []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if read(t, "docs/reference/frameworks.md") != want {
		t.Error("docs/reference/frameworks.md is out of date; run: make generate")
	}
}

// filledFields lists the fields of p as the settings file writes them.
func filledFields(p preset.Preset) string {
	f := p.Fields
	var all []string
	for _, field := range []struct {
		name  string
		value any
	}{
		{"allow-no-iss", f.AllowNoIss}, {"issuer-aliases", f.Aliases(p.Issuer)},
		{"algorithms", f.SecretAlgorithms}, {"hs256-secret-encoding", f.HS256SecretEncoding},
		{"allow-short-secret", f.AllowShortSecret}, {"lenient-claims", f.LenientClaims},
		{"subject-claim", f.SubjectClaim}, {"subject-prefix-claim", f.SubjectPrefixClaim},
		{"session-claim", f.SessionClaim}, {"client-claim", f.ClientClaim}, {"require-claims", f.RequireClaims},
		{"refuse-claims", f.RefuseClaims},
		{"allow-no-exp", f.AllowNoExp}, {"issued-at-claim", f.IssuedAtClaim}, {"issued-at-offset", f.IssuedAtOffset},
		{"access-lifetime", f.AccessLifetime}, {"refresh-window", f.RefreshWindow},
	} {
		if list, ok := field.value.([]string); ok {
			field.value = "[" + strings.Join(list, ", ") + "]"
		}
		switch value := fmt.Sprint(field.value); value {
		case "", "false", "[]", "0s":
		case "true":
			all = append(all, code(field.name))
		default:
			all = append(all, code(field.name+": "+strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(value)))
		}
	}
	return cmp.Or(strings.Join(all, ", "), "nothing")
}
