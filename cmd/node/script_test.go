package main

import (
	"context"
	"database/sql"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind"
	"rescind/cmd/node/internal/database"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/followguard"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

type opener = func(context.Context, guard.Config) (*guard.Guard, error)

// sharedList is a database that a login service and its scripts use.
type sharedList struct {
	t *testing.T
	*sqltest.Database
	db *sql.DB
}

func newSharedList(t *testing.T) sharedList {
	d := sqltest.New(t, sqltest.Postgres)
	db, err := database.Open(d.URL())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return sharedList{t: t, Database: d, db: db}
}

// open starts a program on the list. listen is its RESCIND_FOLLOW_LISTEN, and may be empty.
func (l sharedList) open(open opener, cfg guard.Config, listen string) *guard.Guard {
	cfg.Lifetime = 24 * time.Hour
	cfg.DB = l.db
	return openGuard(l.t, open, cfg, map[string]string{
		"RESCIND_CLUSTER_KEY":   base64.StdEncoding.EncodeToString(loginKey),
		"RESCIND_GOSSIP_OFF":    "true",
		"RESCIND_FOLLOW_LISTEN": listen,
	})
}

func (l sharedList) recorded() string {
	rows, err := l.Admin("SELECT issuer, claims FROM rescind_settings ORDER BY issuer")
	if err != nil {
		l.t.Fatal(err)
	}
	return rows
}

// runScript repeats a script until the table holds its settings. A script does not wait for a slow database.
func (l sharedList) runScript() {
	fixtures.Eventually(l.t, "a script has recorded", func() bool {
		l.open(sqlguard.Open, guard.Config{}, "").Close()
		return l.recorded() != ""
	})
}

func TestAScriptDoesNotChangeHowAStandbysFollowersJudge(t *testing.T) {
	t.Parallel()
	list := newSharedList(t)
	login := list.open(auto.Open, guard.Config{Issuer: token.TrustedIssuer{AuthTime: true}}, "")
	if err := login.LogoutUser(t.Context(), "ada"); err != nil {
		t.Fatal(err)
	}
	fixtures.Eventually(t, "the login service has recorded", func() bool { return list.recorded() != "" })
	login.Close()
	before := list.recorded()

	now := time.Now().Unix()
	job := signAtLogin(t, jwt.MapClaims{"sub": "bob", "sid": "phone", "iat": now, "exp": now + 3600})
	for name, script := range map[string]*guard.Guard{
		"sqlguard":                  list.open(sqlguard.Open, guard.Config{}, ""),
		"some of the settings":      list.open(auto.Open, guard.Config{UserClaim: "sub"}, ""),
		"the service's environment": list.open(auto.Open, guard.Config{}, freePorts(t, 1)[0]),
	} {
		_, _ = script.Check(t.Context(), job)
		if err := errors.Join(script.Suspend(t.Context(), "eve"), script.LogoutToken(t.Context(), job)); err != nil {
			t.Errorf("with %s: %v", name, err)
		}
		script.Close()
	}
	if after := list.recorded(); after != before {
		t.Errorf("the scripts have changed the settings from %s to %s", before, after)
	}

	standby := &loginService{t: t, addr: freePorts(t, 1)[0]}
	keyFile := filepath.Join(t.TempDir(), "key")
	put(t, keyFile, base64.StdEncoding.EncodeToString(loginKey))
	serveIn(t, fmt.Sprintf("store: {url: %q}\ncluster: {key-file: %q}\nfollow: {listen: %q}\n"+
		"gossip: {off: true}\ntokens: {max-lifetime: 24h}", list.URL(), keyFile, standby.addr))
	follower := openGuard(t, followguard.Open, guard.Config{}, standby.followerEnv())

	renewed := signAtLogin(t, jwt.MapClaims{"sub": "ada", "auth_time": now - 600, "iat": now, "exp": now + 3600})
	fixtures.Eventually(t, "the follower refuses the renewed token of an ended login", func() bool {
		_, err := follower.Check(t.Context(), renewed)
		return errors.Is(err, token.ErrRevoked)
	})
}

func TestAServiceReplacesTheRecordedSettings(t *testing.T) {
	t.Parallel()
	list := newSharedList(t)
	list.runScript()

	parent := list.open(auto.Open, guard.Config{UserClaim: "of_parent"}, freePorts(t, 1)[0])
	fixtures.Eventually(t, "a parent has recorded", func() bool { return strings.Contains(list.recorded(), "of_parent") })
	parent.Close()

	list.open(sqlguard.Open, guard.Config{UserClaim: "of_api"}, "").Protect(http.NotFoundHandler())
	fixtures.Eventually(t, "an API has recorded", func() bool { return strings.Contains(list.recorded(), "of_api") })
}

func TestAScriptWhoseSettingsMissTheTokensGetsAnError(t *testing.T) {
	t.Parallel()
	const iss = "https://login.example"
	list := newSharedList(t)
	list.runScript() // A script has run before the application's first start.

	issuer := token.TrustedIssuer{Issuer: iss, IssuerAliases: []string{"former"}, SessionClaim: "session_id"}
	login := list.open(auto.Open, guard.Config{Issuer: issuer}, "")
	login.Protect(http.NotFoundHandler())
	fixtures.Eventually(t, "only the script's row is tentative", func() bool {
		return strings.Contains(list.recorded(), iss) && strings.Count(list.recorded(), "tentative") == 1
	})

	for name, c := range map[string]struct {
		issuer      token.TrustedIssuer
		ban, logOut string // The errors name these settings. Empty means success.
	}{
		"no issuer":        {ban: "Issuer.Issuer", logOut: "Issuer.Issuer"},
		"a misspelt one":   {issuer: token.TrustedIssuer{Issuer: iss + "/"}, ban: "Issuer.Issuer", logOut: "issuer"},
		"no session claim": {issuer: token.TrustedIssuer{Issuer: iss}, logOut: "SessionClaim"},
		"an alias": {
			issuer: token.TrustedIssuer{Issuer: "former", IssuerAliases: []string{iss}, SessionClaim: "session_id"},
		},
	} {
		now := time.Now().Unix()
		raw := signAtLogin(t, jwt.MapClaims{"iss": iss, "sub": name, "session_id": name, "iat": now, "exp": now + 3600})
		script := list.open(sqlguard.Open, guard.Config{Issuer: c.issuer}, "")
		_, _ = script.Check(t.Context(), raw)

		for _, got := range []struct {
			err  error
			want string
		}{{script.LogoutToken(t.Context(), raw), c.logOut}, {script.Suspend(t.Context(), name), c.ban}} {
			if (got.err == nil) != (got.want == "") || !strings.Contains(fmt.Sprint(got.err), got.want) {
				t.Errorf("with %s, got the error %v, want %q", name, got.err, got.want)
			}
		}
		script.Close()
	}
}

// The script's first read finds no service, and its second read fails. Neither may count as a comparison.
func TestAScriptThatCannotReadTheSettingsGetsAnError(t *testing.T) {
	t.Parallel()
	list := newSharedList(t)
	script := list.open(sqlguard.Open, guard.Config{}, "")
	fixtures.Eventually(t, "a ban succeeds before any service has run", func() bool {
		return script.Suspend(t.Context(), "eve") == nil
	})

	list.open(auto.Open, guard.Config{Issuer: token.TrustedIssuer{Issuer: "login"}}, "").Protect(http.NotFoundHandler())
	fixtures.Eventually(t, "the service has recorded", func() bool {
		rows, _ := list.Admin("SELECT claims FROM rescind_settings WHERE issuer = 'login'") // An error has no rows.
		return rows != "" && !strings.Contains(rows, "tentative")
	})

	// wantError repeats Suspend until the error contains text. Any other result must match ErrUnavailable.
	wantError := func(text string) {
		t.Helper()
		fixtures.Eventually(t, "the error of the ban has "+text, func() bool {
			err := script.Suspend(t.Context(), "eve")
			hasText := strings.Contains(fmt.Sprint(err), text)
			if !hasText && !errors.Is(err, rescind.ErrUnavailable) {
				t.Fatalf("got the error %v, want one with %q", err, text)
			}
			return hasText
		})
	}

	migrations, err := database.Open(list.URL())
	if err != nil {
		t.Fatal(err)
	}
	defer migrations.Close()
	migration, err := migrations.BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := migration.ExecContext(t.Context(), "LOCK TABLE rescind_settings"); err != nil {
		t.Fatal(err)
	}
	wantError("could not read the replicas' settings")

	if err := migration.Rollback(); err != nil {
		t.Fatal(err)
	}
	wantError("Issuer.Issuer")
}
