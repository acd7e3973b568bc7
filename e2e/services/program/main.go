// Program is one service of the tests. With a database, it also keeps sessions. With an operand, it is a script that
// does one action for a user.
package main

import (
	"context"
	"database/sql"
	"flag"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"

	_ "github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"

	"rescind/guard"
	"rescind/guard/auto"
	"rescind/guard/followguard"
	"rescind/guard/gossipguard"
	"rescind/guard/sessions"
	"rescind/guard/sqlguard"
	"rescind/token"
)

var imports = map[string]func(context.Context, guard.Config) (*guard.Guard, error){
	"auto":        auto.Open,
	"followguard": followguard.Open,
	"gossipguard": gossipguard.Open,
	"sqlguard":    sqlguard.Open,
}

var (
	pkg      = flag.String("import", "auto", "the package that opens the guard")
	addr     = flag.String("addr", "", "the address of the routes")
	lifetime = flag.Duration("lifetime", 0, "guard.Config.Lifetime")
	driver   = flag.String("driver", "", "the database's driver")
	dsn      = flag.String("dsn", "", "the database")
)

func main() {
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) (err error) {
	cfg := guard.Config{Secret: []byte(os.Getenv("SECRET")), Lifetime: *lifetime, UserClaim: os.Getenv("USER_CLAIM")}
	cfg.Issuer.Issuer = os.Getenv("ISSUER")
	if alias := os.Getenv("ALIAS"); alias != "" {
		cfg.Issuer.IssuerAliases = []string{alias}
	}
	if *driver != "" {
		if cfg.DB, err = sql.Open(*driver, *dsn); err != nil {
			return err
		}
		defer cfg.DB.Close()
	}
	log.Print("opening the guard")
	g, err := imports[*pkg](ctx, cfg)
	if err != nil {
		return err
	}
	defer g.Close()

	mux := http.NewServeMux()
	actions := map[string]func(ctx context.Context, user string) error{
		"everywhere": g.LogoutUser,
		"ban":        g.Suspend,
		"reinstate":  g.Reinstate,
	}
	if cfg.DB != nil {
		s, err := sessions.New(ctx, g, sessions.Config{})
		if err != nil {
			return err
		}
		actions["role"] = s.ForceRefresh
		addSessions(mux, s)
	}
	if flag.NArg() > 0 {
		return actions[flag.Arg(0)](ctx, flag.Arg(1))
	}

	mux.HandleFunc("/readyz", g.Ready)
	mux.HandleFunc("/logout", g.Logout)
	mux.HandleFunc("/v1/check", func(w http.ResponseWriter, r *http.Request) { check(g, w, r) })
	mux.HandleFunc("/{action}/{user}", func(w http.ResponseWriter, r *http.Request) {
		if err := actions[r.PathValue("action")](r.Context(), r.PathValue("user")); err != nil {
			http.Error(w, err.Error(), token.Status(err))
		}
	})

	server := &http.Server{Addr: *addr, Handler: mux} // #nosec G112 -- only a test connects
	context.AfterFunc(ctx, func() { server.Close() })
	if err := server.ListenAndServe(); ctx.Err() == nil {
		return err
	}
	return nil
}

func addSessions(mux *http.ServeMux, s *sessions.Manager) {
	mux.HandleFunc("/login/{user}", func(w http.ResponseWriter, r *http.Request) {
		tokens, err := s.Login(r.Context(), r.PathValue("user"), sessions.Options{})
		s.Respond(w, tokens, err)
	})
	mux.HandleFunc("/refresh", func(w http.ResponseWriter, r *http.Request) {
		tokens, err := s.Refresh(r.Context(), r.FormValue("token"))
		s.Respond(w, tokens, err)
	})
}

// check answers as Protect does. The body of a 200 is "promised" if the follower's promise held throughout the check.
func check(g *guard.Guard, w http.ResponseWriter, r *http.Request) {
	holds := func() bool {
		follower, ok := g.Node().(interface{ Promise() error })
		return ok && follower.Promise() == nil
	}
	heldBefore := holds()
	g.Protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if heldBefore && holds() {
			w.Write([]byte("promised"))
		}
	})).ServeHTTP(w, r)
}
