package nodes

import (
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/internal/client"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/followguard"
	"rescind/guard/sqlguard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

type opener = func(context.Context, guard.Config) (*guard.Guard, error)

// wantNoStart opens a guard twice, because a failed start must leave nothing that lets the next one pass.
func wantNoStart(t *testing.T, open opener, cfg guard.Config, env map[string]string, cure string) {
	t.Helper()
	cfg.Secret = loginSecret
	cfg.Getenv = func(name string) string { return env[name] }
	cfg.Logger = slog.New(slog.DiscardHandler)
	for range 2 {
		g, err := open(t.Context(), cfg)
		if err == nil {
			g.Close()
		}
		if !strings.Contains(fmt.Sprint(err), cure) {
			t.Fatalf("got %v, want an error that names %s", err, cure)
		}
	}
}

const aliasesField = "guard.Config.Issuer.IssuerAliases"

func TestAGuardDoesNotStartWithSettingsThatReviveABan(t *testing.T) {
	t.Parallel()
	key := base64.StdEncoding.EncodeToString(loginKey)
	for name, store := range map[string]func(*testing.T, *guard.Config) func() map[string]string{
		"a database": func(t *testing.T, cfg *guard.Config) func() map[string]string {
			l := newSharedList(t, sqltest.Postgres)
			cfg.DB = l.db
			return func() map[string]string { return l.env(freePorts(t, 1)[0]) }
		},
		"a disk": func(t *testing.T, _ *guard.Config) func() map[string]string {
			env := map[string]string{"RESCIND_DATA_DIR": t.TempDir(), "RESCIND_CLUSTER_ALONE": "true"}
			return func() map[string]string { return env }
		},
		"memory": func(t *testing.T, _ *guard.Config) func() map[string]string {
			seed, isFirst := freePorts(t, 1)[0], true
			return func() map[string]string {
				env := map[string]string{"RESCIND_CLUSTER_KEY": key, "RESCIND_GOSSIP_JOIN": seed, "RESCIND_GOSSIP_BIND": seed}
				if !isFirst {
					env["RESCIND_GOSSIP_BIND"] = freePorts(t, 1)[0]
				}
				isFirst = false
				return env
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg := guard.Config{Lifetime: time.Hour, UserClaim: "uid"}
			env := store(t, &cfg)
			first := openGuard(t, auto.Open, cfg, env())
			if err := fixtures.UntilConfirmed(func() error { return first.Suspend(t.Context(), "7") }); err != nil {
				t.Fatal(err)
			}
			if name != "memory" {
				first.Close()
			}

			otherClaim, named := cfg, cfg
			otherClaim.UserClaim = "email"
			named.Issuer.Issuer = "shop"
			wantNoStart(t, auto.Open, otherClaim, env(), "guard.Config.UserClaim")
			wantNoStart(t, auto.Open, named, env(), aliasesField)

			aliased := named
			aliased.Issuer.IssuerAliases = []string{guard.DefaultIssuer}
			renamed := openGuard(t, auto.Open, aliased, env())
			if status, _ := renamed.Verifier().Report().ExplainSubject("shop", "7"); status.SuspendedUntil.IsZero() {
				t.Error("the alias does not keep the ban")
			}
			renamed.Close()
			wantNoStart(t, auto.Open, named, env(), aliasesField)
		})
	}
}

func TestAFollowerNeedsTheAliasThatHoldsBans(t *testing.T) {
	t.Parallel()
	login := newLoginService(t, guard.Config{})
	if err := fixtures.UntilConfirmed(func() error { return login.Suspend(t.Context(), "eve") }); err != nil {
		t.Fatal(err)
	}
	login.Close()

	aliased := guard.Config{Issuer: token.TrustedIssuer{Issuer: "shop", IssuerAliases: []string{guard.DefaultIssuer}}}
	login.start(aliased)
	wantNoStart(t, followguard.Open, guard.Config{Issuer: token.TrustedIssuer{Issuer: "shop"}}, login.followerEnv(),
		aliasesField)
	openGuard(t, followguard.Open, aliased, login.followerEnv())
}

func TestAScriptsBansStopNeitherTheAPINorTheScript(t *testing.T) {
	t.Parallel()
	l := newSharedList(t, sqltest.Postgres)
	former := l.open(token.TrustedIssuer{SubjectClaim: "uid"})
	l.do(former.LogoutUser, "7")
	former.Close()

	shop := token.TrustedIssuer{Issuer: "shop", SubjectClaim: "uid", IssuerAliases: []string{guard.DefaultIssuer}}
	api := l.open(shop)
	l.do(l.open(onlySecret).Suspend, "eve")
	l.await(api, l.mint("shop", "eve"), token.ErrSuspended)

	l = newSharedList(t, sqltest.Postgres)
	l.openAPI(shopIssuer)
	l.do(l.open(onlySecret).Suspend, "eve")
	l.await(l.open(shopIssuer), l.mint("shop", "eve"), token.ErrSuspended)
	l.do(l.open(onlySecret).Reinstate, "eve")

	misspelt := guard.Config{Issuer: token.TrustedIssuer{Issuer: "shop/"}, Lifetime: 24 * time.Hour, DB: l.db}
	wantNoStart(t, sqlguard.Open, misspelt, l.env(""), aliasesField)
}

func TestAServerRefusesARenamedIssuer(t *testing.T) {
	t.Parallel()
	for _, store := range []string{"a disk", "a database"} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			s := &served{t: t, dir: t.TempDir(), addr: freePorts(t, 1)[0], secret: loginSecret}
			put(t, s.file("secret"), string(s.secret))
			put(t, s.file("admin"), adminToken)
			settings := []string{"--config", s.file("node.yaml"), "--http.addr", s.addr, "--shutdown.delay", "0s",
				"--admin.token-file", s.file("admin")}
			var db *sqltest.Database
			if store == "a disk" {
				settings = append(settings, "--data.dir", filepath.Join(s.dir, "data"), alone)
			} else {
				db = sqltest.New(t, sqltest.Postgres)
				settings = append(settings, "--store.url", db.URL(), "--gossip.off=true")
			}
			trust := func(entry string) { put(t, s.file("node.yaml"), "tokens: {issuers: ["+entry+"]}") }
			serve := func(ctx context.Context) error { return runServer(ctx, settings, &s.log) }
			wantCheck := func(code int, text string) {
				t.Helper()
				if got := says(t, code, append([]string{"config", "check"}, settings...)...); !strings.Contains(got, text) {
					t.Errorf("config check says %s, want %q", got, text)
				}
			}

			trust(s.issuer("old"))
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() { ended <- serve(ctx) }()
			fixtures.Eventually(t, "the ban is stored", func() bool {
				if len(ended) > 0 {
					t.Fatalf("serve has ended:\n%s", s.log.String())
				}
				status, _ := s.ask("POST", "/v1/subjects/ada/suspend", adminToken, "{}")
				return status == http.StatusCreated
			})

			trust(s.issuer("new"))
			fixtures.Eventually(t, "the reload fails", func() bool {
				return s.metric("rescind_config_last_reload_successful") == "0"
			})
			s.want(http.StatusUnauthorized, "the old settings stay", "GET", "/v1/check", s.token("old", "a"), "")
			stop()
			<-ended

			wantCheck(client.ExitUsage, "issuer-aliases")
			if err := serve(t.Context()); err == nil || strings.Count(s.log.String(), "issuer-aliases") < 2 {
				t.Errorf("serve ends with %v:\n%s", err, s.log.String())
			}
			if db != nil { // A row of the refused name would make the command ask for --iss.
				says(t, client.ExitOK, "suspend", "--timeout=1m", "bob", "--database", db.URL())
			}
			trust(strings.Replace(s.issuer("new"), "{", "{issuer-aliases: [old], ", 1))
			wantCheck(client.ExitOK, "the settings are good\n")
		})
	}
}
