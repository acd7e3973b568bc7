package bans

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/internal/database"
	"rescind/follow/stream"
	"rescind/guard"
	"rescind/guard/sqlguard"
	"rescind/internal/server/httpapi"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

const adminToken = "token-of-the-administrator-of-every-program"

var quiet = slog.New(slog.DiscardHandler)

// program is a running guard or server.
type program struct {
	routes http.Handler // These are the routes of e2e/services/program. A server has only /v1/check.
	admin  http.Handler
	stop   func()
}

// site is a set-up that runs.
type site struct {
	*testing.T
	setUp
	db   *sqltest.Database
	pool *sql.DB
	feed string // The API listens for followers at this address, if it has any.

	apiProgram, secondProgram *program
	hasOldCommands            bool
	barriers                  int
}

// start starts the programs in their order. If isOld is set, all are of the last release.
func (s *site) start(isOld bool) {
	s.hasOldCommands = isOld || s.fleet == oldHelpers
	if s.api == renamed {
		former := s.open(named.settings, true)
		s.show(former, named.settings, named.iss)
		former.stop()
	}

	if s.isSecondFirst {
		s.startSecond(s.hasOldCommands)
	}
	s.startAPI(isOld || s.fleet == oldAPI)
	if !s.isSecondFirst && s.second != absent {
		s.startSecond(s.hasOldCommands)
	}
}

func (s *site) startAPI(isOld bool) {
	switch {
	case s.fleet == inProcess:
		s.apiProgram = s.open(s.api.settings, true)
	case s.fleet == served:
		s.apiProgram = s.serve()
	case s.role.follows:
		s.feed = launch.FreeAddr(s)
		s.apiProgram = s.launchMember(s.api.settings, isOld, "RESCIND_FOLLOW_LISTEN="+s.feed, "RESCIND_FOLLOW_WRITES=allow")
	default:
		s.apiProgram = s.launchMember(s.api.settings, isOld)
	}
	s.show(s.apiProgram, s.api.settings, s.api.iss)
}

func (s *site) startSecond(isOld bool) {
	switch {
	case s.fleet == inProcess:
		s.secondProgram = s.open(s.second.settings, s.role.protects)
	case s.role.follows:
		s.secondProgram = s.launchFollower(s.second.settings)
	default:
		s.secondProgram = s.launchMember(s.second.settings, isOld)
	}

	switch {
	case !s.role.seesToken:
	case s.second.isSeparate, s.role.hasOwnLogin:
		s.show(s.secondProgram, s.second.settings, cmp.Or(s.second.name, "office"))
	default:
		s.show(s.secondProgram, s.second.settings, s.api.iss)
	}
}

// show lets a program check its first token, and waits until the program has recorded its settings.
func (s *site) show(p *program, own settings, iss string) {
	send(p.routes, "GET /v1/check", mint(own.secret, iss, "first"), "")
	if s.fleet == inProcess {
		synctest.Wait()
	} else if p == s.apiProgram || !s.role.follows {
		s.awaitRow(own.issuer(), "claims NOT LIKE '%tentative%'")
	}
}

func (s *site) awaitRow(issuer, condition string) {
	query := fmt.Sprintf("SELECT 1 FROM rescind_settings WHERE issuer = '%s' AND %s", issuer, condition)
	fixtures.Eventually(s, query, func() bool { return s.pool.QueryRowContext(s.Context(), query).Scan(new(int)) == nil })
}

func mint(secret, iss, user string) string {
	now := time.Now().Unix()
	claims := jwt.MapClaims{"sub": user, "sid": "phone of " + user, "iat": now, "exp": now + 600}
	if iss != "" {
		claims["iss"] = iss
	}
	raw, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString([]byte(secret)) // HMAC cannot fail.
	return raw
}

func openPool(t *testing.T, db *sqltest.Database) *sql.DB {
	pool, err := database.Open(db.URL())
	launch.Must(t, err)
	t.Cleanup(func() { pool.Close() })
	return pool
}

func openGuard(t *testing.T, db *sqltest.Database, own settings) *guard.Guard {
	g, err := sqlguard.Open(t.Context(), guard.Config{
		Secret:   []byte(own.secret),
		Issuer:   token.TrustedIssuer{Issuer: own.name, IssuerAliases: strings.Fields(own.alias)},
		Lifetime: time.Hour,
		DB:       openPool(t, db),
		Logger:   quiet,
		Getenv:   func(string) string { return "" },
	})
	launch.Must(t, err)
	t.Cleanup(func() { g.Close() })
	return g
}

// open opens a guard in this process. Its admin API is built as in package auto, but has no listener, which would stop
// the virtual clock.
func (s *site) open(own settings, protects bool) *program {
	g := openGuard(s.T, s.db, own)
	if protects {
		g.Protect(http.NotFoundHandler())
	}
	api, err := httpapi.New(httpapi.Config{
		Node:       g.Node().(httpapi.Node),
		Verifier:   g.Verifier(),
		Issuer:     own.issuer(),
		AdminToken: []byte(adminToken),
		Logger:     quiet,
	})
	launch.Must(s, err)

	routes := http.NewServeMux()
	routes.HandleFunc("/v1/check", func(w http.ResponseWriter, r *http.Request) {
		raw, _ := token.Bearer(r) // A missing token fails the check.
		if _, err := g.Check(r.Context(), raw); err != nil {
			token.WriteError(w, err, "api")
		}
	})
	for name, method := range map[string]func(context.Context, string) error{"ban": g.Suspend, "reinstate": g.Reinstate} {
		routes.HandleFunc("/"+name+"/{user}", func(w http.ResponseWriter, r *http.Request) {
			if err := method(r.Context(), r.PathValue("user")); err != nil {
				http.Error(w, err.Error(), token.Status(err))
			}
		})
	}
	return &program{routes: routes, admin: api.AdminHandler(), stop: func() { g.Close() }}
}

func (s *site) launchMember(own settings, isOld bool, env ...string) *program {
	driver := map[sqltest.Kind]string{sqltest.Postgres: "pgx", sqltest.MariaDB: "mysql"}[s.db.Server.Kind]
	args := []string{"-driver", driver, "-dsn", s.db.DSN()}
	return s.launchService(own, isOld, args, append(env, "RESCIND_GOSSIP_OFF=true"))
}

func (s *site) launchFollower(own settings) *program {
	key, _, err := sqllog.Inspect(s.Context(), s.pool, "rescind", nil, time.Now)
	launch.Must(s, err)
	env := []string{
		"RESCIND_CLUSTER_FOLLOW=" + s.feed,
		"RESCIND_FOLLOW_KEY=" + stream.DeriveKeys(key, "rescind").FollowerText(),
	}
	p := s.launchService(own, false, nil, env)
	s.awaitRow(s.api.issuer(), "claims LIKE '%parent%'")
	return p
}

// launchService starts a process with package auto.
func (s *site) launchService(own settings, isOld bool, args, env []string) *program {
	path := filepath.Join(*previous, "service")
	if !isOld {
		path = launch.Build(s, "service", "rescind/cmd/node/e2e/services/program")
	}
	addr := launch.FreeAddr(s)
	cmd := exec.Command(path, append(args, "-addr", addr, "-lifetime", "1h")...)
	cmd.Env = append(env, "SECRET="+own.secret, "ISSUER="+own.name, "ALIAS="+own.alias)

	return s.run(cmd, addr)
}

// serve starts rescind serve as the API.
func (s *site) serve() *program {
	issuers := fmt.Sprintf("tokens: {max-lifetime: 1h, issuers: [{issuer: %s, hs256-secret-file: %q}]}",
		s.api.name, s.writeFile("secret", s.api.secret))
	addr := launch.FreeAddr(s)
	cmd := exec.Command(launch.Rescind(s), "serve", "--config", s.writeFile("rescind.yaml", issuers), "--http.addr", addr)
	cmd.Env = []string{"RESCIND_STORE_URL=" + s.db.URL(), "RESCIND_GOSSIP_OFF=true"}
	return s.run(cmd, addr)
}

// run starts a process with an admin port, and waits until the process is ready at addr.
func (s *site) run(cmd *exec.Cmd, addr string) *program {
	adminAddr := launch.FreeAddr(s)
	cmd.Env = append(cmd.Env,
		"RESCIND_ADMIN_ADDR="+adminAddr,
		"RESCIND_ADMIN_TOKEN_FILE="+s.writeFile("admin-token", adminToken))
	process := launch.Start(s, filepath.Base(cmd.Path), cmd)

	p := &program{routes: proxyTo(addr), admin: proxyTo(adminAddr), stop: process.Stop}
	process.Await("the program is ready", func() bool { return isSuccess(send(p.routes, "GET /readyz", "", "").Code) })
	return p
}

func (s *site) writeFile(name, content string) string {
	path := filepath.Join(s.TempDir(), name)
	launch.Must(s, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func proxyTo(addr string) http.Handler {
	return &httputil.ReverseProxy{
		Rewrite:  func(r *httputil.ProxyRequest) { r.SetURL(&url.URL{Scheme: "http", Host: addr}) },
		ErrorLog: slog.NewLogLogger(slog.DiscardHandler, slog.LevelError),
	}
}
