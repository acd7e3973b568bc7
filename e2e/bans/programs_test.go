package bans

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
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

	process *launch.Process // A guard in this process has none.
	isOld   bool            // The program is of the last release.
	log     func() string
	refusal string // This is why the program has not started, or "".
}

// isShutOut reports whether p has started, but refuses every token because its issuer does not match the list.
func (p *program) isShutOut(raw string) bool {
	isUnavailable := send(p.routes, "GET /v1/check", raw, "").Code == http.StatusServiceUnavailable
	return isUnavailable && strings.Contains(p.log(), "no token is accepted, because the issuer")
}

// logbook is the log of a guard in this process.
type logbook struct {
	mu   sync.Mutex // mu guards text.
	text strings.Builder
}

func (l *logbook) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

func (l *logbook) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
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

// start starts the programs in their order, and returns the one that is refused, or "". If isOld is set, all are of the
// last release.
func (s *site) start(isOld bool) (refused string) {
	s.hasOldCommands = isOld || s.fleet == oldHelpers
	if s.api == renamed {
		former := s.open(named.settings)
		s.show(former, named.settings, named.iss)
		former.stop()
	}

	if s.isSecondFirst && !s.startSecond(s.hasOldCommands) {
		return "the second program"
	}
	if !s.startAPI(isOld || s.fleet == oldAPI) {
		return "the API"
	}
	if !s.isSecondFirst && s.second != absent && !s.startSecond(s.hasOldCommands) {
		return "the second program"
	}
	return ""
}

// isAdmitted reports whether p has started. Only its issuer's name may have prevented that.
func (s *site) isAdmitted(p *program) bool {
	if p.refusal != "" && !strings.Contains(p.refusal, "RESCIND_TOKENS_CHANGE_UNTIL") {
		s.Fatal(p.refusal)
	}
	return p.refusal == ""
}

func (s *site) startAPI(isOld bool) (isAdmitted bool) {
	switch {
	case s.fleet == inProcess:
		s.apiProgram = s.open(s.api.settings)
	case s.fleet == served:
		s.apiProgram = s.serve(s.serverSettings(s.api.settings), s.inDatabase()...)
	case s.role.follows:
		s.apiProgram = s.launchMember(s.api.settings, isOld, s.asParent()...)
	default:
		s.apiProgram = s.launchMember(s.api.settings, isOld)
	}
	if !s.isAdmitted(s.apiProgram) {
		return false
	}

	s.show(s.apiProgram, s.api.settings, s.api.iss)

	// A server's row does not show whether it has stated its name, but a write waits for that. A program with a former
	// name is judged by the records, so it must not race with the first.
	if s.fleet == served || s.api == renamed {
		s.ban(s.apiProgram, "nobody")
	}
	return true
}

func (s *site) startSecond(isOld bool) (isAdmitted bool) {
	switch {
	case s.fleet == inProcess:
		s.secondProgram = s.open(s.second.settings)
	case s.role.follows:
		s.secondProgram = s.launchFollower(s.second.settings)
		s.awaitRow(s.api.issuer(), "claims LIKE '%parent%'")
	default:
		s.secondProgram = s.launchMember(s.second.settings, isOld)
	}

	switch {
	case !s.isAdmitted(s.secondProgram):
		return false
	case !s.role.seesToken:
	case s.second.isSeparate, s.role.hasOwnLogin:
		s.show(s.secondProgram, s.second.settings, cmp.Or(s.second.name, "office"))
	default:
		s.show(s.secondProgram, s.second.settings, s.api.iss)
	}
	return true
}

// isProven is the condition on a row of rescind_settings whose writer has seen a token.
const isProven = "claims NOT LIKE '%tentative%'"

// show lets a program check its first token, and waits until the program has stated its name. A follower and a guard
// that has adopted a name state nothing.
func (s *site) show(p *program, own settings, iss string) {
	send(p.routes, "GET /v1/check", mint(own.secret, iss, "first"), "")
	if s.fleet == inProcess {
		synctest.Wait()
		return
	}

	isFollower := p != s.apiProgram && s.role.follows
	hasAdopted := own.name == "" && s.hasRow(named.name, "true")
	if !isFollower && !hasAdopted {
		s.awaitRow(own.issuer(), isProven)
	}
}

// ban bans a user at p's admin API.
func (s *site) ban(p *program, user string) {
	s.Helper()
	if r := s.do(adminOf(func() *program { return p }, "the admin API", ""), ban, user); !r.isSuccess {
		s.Fatal(r.text)
	}
}

func (s *site) hasRow(issuer, condition string) bool {
	query := fmt.Sprintf("SELECT 1 FROM rescind_settings WHERE issuer = '%s' AND %s", issuer, condition)
	err := s.pool.QueryRowContext(s.Context(), query).Scan(new(int))
	if !errors.Is(err, sql.ErrNoRows) {
		launch.Must(s, err)
	}
	return err == nil
}

func (s *site) awaitRow(issuer, condition string) {
	s.Helper()
	fixtures.Eventually(s, "the row of "+issuer+" has "+condition, func() bool { return s.hasRow(issuer, condition) })
}

func mint(secret, iss, user string) string {
	now := time.Now().Unix()
	claims := jwt.MapClaims{"sub": user, "uid": user, "sid": "phone of " + user, "iat": now, "exp": now + 1800}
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

func configOf(t *testing.T, db *sqltest.Database, own settings) guard.Config {
	return guard.Config{
		Secret:    []byte(own.secret),
		Issuer:    token.TrustedIssuer{Issuer: own.name, IssuerAliases: strings.Fields(own.alias)},
		UserClaim: own.userClaim,
		Lifetime:  time.Hour,
		DB:        openPool(t, db),
		Logger:    quiet,
		Getenv:    func(string) string { return "" },
	}
}

// open opens a guard in this process. Its admin API is built as in package auto, but has no listener, which would stop
// the virtual clock.
func (s *site) open(own settings) *program {
	log := new(logbook)
	cfg := configOf(s.T, s.db, own)
	cfg.Logger = slog.New(slog.NewTextHandler(log, nil))
	g, err := sqlguard.Open(s.Context(), cfg)
	if err != nil {
		return &program{refusal: err.Error()}
	}
	s.Cleanup(func() { g.Close() })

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
	return &program{routes: routes, admin: api.AdminHandler(), stop: func() { g.Close() }, log: log.String}
}

func (s *site) launchMember(own settings, isOld bool, env ...string) *program {
	return s.launchService(own, isOld, s.databaseFlags(), append(env, "RESCIND_GOSSIP_OFF=true"))
}

// databaseFlags returns the flags that give e2e/services/program the database.
func (s *site) databaseFlags() []string {
	driver := map[sqltest.Kind]string{sqltest.Postgres: "pgx", sqltest.MariaDB: "mysql"}[s.db.Server.Kind]
	return []string{"-driver", driver, "-dsn", s.db.DSN()}
}

// inDatabase returns the variables that give a server the database.
func (s *site) inDatabase() []string {
	return []string{"RESCIND_STORE_URL=" + s.db.URL(), "RESCIND_GOSSIP_OFF=true"}
}

// asParent returns the variables of the member that has the followers.
func (s *site) asParent() []string {
	s.feed = launch.FreeAddr(s)
	return []string{"RESCIND_FOLLOW_LISTEN=" + s.feed, "RESCIND_FOLLOW_WRITES=allow"}
}

// asFollower returns the variables of a follower of that member.
func (s *site) asFollower() []string {
	key, _, err := sqllog.Inspect(s.Context(), s.pool, "rescind", nil, time.Now)
	launch.Must(s, err)
	return []string{
		"RESCIND_CLUSTER_FOLLOW=" + s.feed,
		"RESCIND_FOLLOW_KEY=" + stream.DeriveKeys(key, "rescind").FollowerText(),
	}
}

func (s *site) launchFollower(own settings) *program {
	return s.launchService(own, false, nil, s.asFollower())
}

// serviceCommand returns a run of e2e/services/program.
func (s *site) serviceCommand(own settings, isOld bool, args, env []string) *exec.Cmd {
	path := filepath.Join(*previous, "service")
	if !isOld {
		path = launch.Build(s, "service", "rescind/cmd/node/e2e/services/program")
	}
	cmd := exec.Command(path, append([]string{"-lifetime", "1h"}, args...)...)
	cmd.Env = slices.Concat(env, []string{
		"SECRET=" + own.secret, "ISSUER=" + own.name, "ALIAS=" + own.alias, "USER_CLAIM=" + own.userClaim,
	})
	return cmd
}

// launchService starts a process with package auto, unless args name another.
func (s *site) launchService(own settings, isOld bool, args, env []string) *program {
	addr := launch.FreeAddr(s)
	p := s.run(s.serviceCommand(own, isOld, append([]string{"-addr", addr}, args...), env), addr)
	p.isOld = isOld
	return p
}

// serverSettings returns the path of a new file of settings for rescind serve.
func (s *site) serverSettings(issuers ...settings) string {
	return s.writeFile("rescind.yaml", s.serverText("", issuers...))
}

// serverText returns the content of such a file. more has further members of "tokens", each with a comma.
func (s *site) serverText(more string, issuers ...settings) string {
	var entries []string
	for _, own := range issuers {
		entries = append(entries, fmt.Sprintf("{issuer: %q, issuer-aliases: [%s], subject-claim: %q, hs256-secret-file: %q}",
			own.name, own.alias, cmp.Or(own.userClaim, "sub"), s.writeFile("secret", own.secret)))
	}
	return fmt.Sprintf("tokens: {max-lifetime: 1h, %s issuers: [%s]}", more, strings.Join(entries, ", "))
}

// serve starts rescind serve with a file of settings.
func (s *site) serve(file string, env ...string) *program {
	addr := launch.FreeAddr(s)
	cmd := exec.Command(launch.Rescind(s), "serve", "--config", file, "--http.addr", addr, "--shutdown.delay", "0s")
	cmd.Env = env
	return s.run(cmd, addr)
}

// run starts a process with an admin port, and waits until the process is ready at addr, or has exited.
func (s *site) run(cmd *exec.Cmd, addr string) *program {
	adminAddr := launch.FreeAddr(s)
	lacksAdminPort := slices.Contains(cmd.Args, "sqlguard") || slices.Contains(cmd.Args, "gossipguard")
	if !lacksAdminPort {
		cmd.Env = append(cmd.Env,
			"RESCIND_ADMIN_ADDR="+adminAddr,
			"RESCIND_ADMIN_TOKEN_FILE="+s.writeFile("admin-token", adminToken))
	}
	process := launch.Start(s, filepath.Base(cmd.Path), cmd)

	p := &program{
		routes:  proxyTo(addr),
		admin:   proxyTo(adminAddr),
		stop:    process.Stop,
		process: process,
		log:     process.Log,
	}
	fixtures.Eventually(s, "the program is ready, or has exited", func() bool {
		return process.HasExited() || isSuccess(send(p.routes, "GET /readyz", "", "").Code)
	})
	if process.HasExited() {
		p.refusal = fmt.Sprint(process.Wait(), ": ", process.Log())
	}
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
