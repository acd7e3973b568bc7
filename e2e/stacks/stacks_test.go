package stacks

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
)

func TestMain(m *testing.M) { launch.Main(m, 1) }

// setup is one application, in one configuration.
type setup struct {
	name  string
	row   string // "STACK: SET-UP" in the page's table
	truth string // a file of testdata/truth, without .sh
	start starter
}

var setups = []setup{
	{
		name: "better-auth-database", row: "better-auth: with a database",
		truth: "better-auth", start: script("node", "better-auth.js", "database"),
	},
	{
		name: "better-auth-cache", row: "better-auth: with a database and `cookieCache`",
		truth: "better-auth", start: script("node", "better-auth.js", "cookieCache"),
	},
	{
		name: "better-auth-stateless", row: "better-auth: without a database",
		truth: "better-auth", start: script("node", "better-auth.js", "stateless"),
	},
	{
		name: "better-auth-short", row: "better-auth: without a database, with a cookie of 5 s",
		truth: "better-auth", start: script("node", "better-auth.js", "shortCookie"),
	},
	{
		name: "express-session", row: "express-session: `session.destroy()`",
		truth: "express", start: script("node", "express.js", "express-session"),
	},
	{
		name: "cookie-session", row: "cookie-session: `session = null`",
		truth: "express", start: script("node", "express.js", "cookie-session"),
	},
	{
		name: "authjs", row: "Auth.js: without an adapter",
		truth: "authjs", start: script("node", "authjs.js", ""),
	},
	{
		name: "oidc-provider", row: "oidc-provider: an opaque token is revoked",
		truth: "oidc-provider", start: script("node", "oidc-provider.js", ""),
	},
	{
		name: "flask-access", row: "Flask-JWT-Extended: the logout blocks the access token",
		truth: "flask-headers", start: script(python, "flaskapp.py", "headers"),
	},
	{
		name: "flask-both", row: "Flask-JWT-Extended: the logout blocks both tokens",
		truth: "flask-headers", start: script(python, "flaskapp.py", "both"),
	},
	{
		name: "flask-session", row: "Flask-JWT-Extended: a blocked refresh token blocks its access tokens",
		truth: "flask-headers", start: script(python, "flaskapp.py", "session"),
	},
	{
		name: "flask-cookies", row: "Flask-JWT-Extended with cookies: the logout blocks the access token",
		truth: "flask-cookies", start: script(python, "flaskapp.py", "cookies"),
	},
	{
		name: "django-admin", row: "Django's admin: sessions in the database",
		truth: "django-admin", start: django("db", 2),
	},
	{
		name: "django-cached", row: "Django's admin: `cached_db` sessions, with a cache in each worker",
		truth: "django-admin", start: django("cached_db", 2),
	},
	{
		name: "simplejwt", row: "Simple JWT: its blacklist view",
		truth: "simplejwt", start: django("db", 1),
	},
	{
		name: "djoser", row: "djoser: its token login",
		truth: "djoser", start: django("db", 1),
	},
	{
		name: "oauth-toolkit", row: "django-oauth-toolkit: the refresh token is revoked",
		truth: "oauth-toolkit", start: django("db", 1),
	},
	{
		name: "laravel", row: "Laravel: sessions in files, and four workers",
		truth: "laravel", start: laravel,
	},
	{
		name: "devise", row: `Rails with Devise: sessions in cookies, and "remember me"`,
		truth: "devise", start: rails("default"),
	},
	{
		name: "devise-salt", row: "Rails with Devise: the logout changes `authenticatable_salt`",
		truth: "devise", start: rails("salt"),
	},
}

// These findings say what happens to the thief's copy. The page and testdata/truth/steal use the same words.
const (
	ends    = "ends"
	livesOn = "lives on"
	renews  = "renews"
	escapes = "escapes"

	comesBack = "comes back" // This fault is a race, so a run of the bench may miss it.
)

func TestStacks(t *testing.T) {
	if *npm == "" {
		t.Skip("it needs -npm; run .ci/nightly stacks")
	}
	claims := readClaims(t)
	for _, s := range setups {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			s.test(t, claims[s.row])
		})
	}
}

func (s setup) test(t *testing.T, page claim) {
	urls := s.start(t)
	command := aimAt(t, page.command, urls)

	t.Run("curl", func(t *testing.T) {
		got := launch.Try(t, exec.Command("testdata/truth/steal", append([]string{s.truth}, urls...)...))
		t.Log(strings.TrimSpace(got.Stderr))
		if finding := strings.TrimSpace(got.Stdout); finding != page.finding {
			t.Errorf("curl finds %q, but the page says %q", finding, page.finding)
		}
	})

	if page.finding == comesBack {
		t.Run("propagation", func(t *testing.T) { testRace(t, command) })
		return
	}

	t.Run("propagation", func(t *testing.T) {
		if finding := run(t, command).finding(); finding != page.finding {
			t.Errorf("the bench finds %q, but the page says %q", finding, page.finding)
		}
	})

	t.Run("load", func(t *testing.T) { testLoad(t, command, page.finding) })
}

// finding puts the result of bench propagation into the page's words.
func (o outcome) finding() string {
	never := o.Figures["api.never"]
	renewed := o.Figures["api.renewed"]
	hasPassed := never > 0 || renewed > 0 || o.Figures["api.next_passed"] > 0

	switch {
	case o.Code == 1 && !hasPassed && strings.Contains(o.Stdout, "failed: a thief who refreshes before the logout"):
		return escapes
	case o.Code == 0 && !hasPassed:
		return ends
	case o.Code == 1 && never > 0:
		return livesOn
	case o.Code == 1 && renewed > 0:
		return renews
	}
	return fmt.Sprintf("exit code %d with %v", o.Code, o.Figures)
}

// testRace asks only that the verdict fails, or calls the logouts too few.
func testRace(t *testing.T, command string) {
	got := run(t, command)
	hasFailed := got.Code == 1 && strings.Contains(got.Stdout, "\nfailed: ")
	if !hasFailed && !strings.Contains(got.Stdout, " too few") {
		t.Errorf("the bench gives an all-clear after %v logouts", got.Figures["api.logouts"])
	}
}

// testLoad gives the same description to bench load. That command takes no --refresh, which is last in the page's
// commands, so it must fail exactly where the copy lives on.
func testLoad(t *testing.T, command, finding string) {
	command, _, _ = strings.Cut(command, "--refresh ")
	command = strings.Replace(command, " propagation ", " load ", 1)
	got := run(t, command+" --logout-everywhere none --rate 10 --duration 15s")

	accepted := got.Figures["load.violations"]
	mustFail := finding == livesOn
	if (got.Code != 0) != mustFail || (accepted > 0) != mustFail {
		t.Errorf("the copy %s, but the exit code is %d, and %v logged-out tokens passed", finding, got.Code, accepted)
	}
}
