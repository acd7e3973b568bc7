//lint:file-ignore SA4006 A fragment leaves its errors to the reader.

package manual_test

import (
	"context"
	"database/sql"
	"log"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"rescind/guard"
	"rescind/guard/gossipguard"
	"rescind/guard/guardmetrics"
	"rescind/guard/sessions"
	"rescind/token"
)

// This file has the fragments of docs/library that only need to compile. A function's parameters are the variables that
// its fragment takes for granted.

// add-logout.md
func _(ctx context.Context, secret []byte, db *sql.DB) {
	g, err := gossipguard.Open(ctx, guard.Config{
		Secret:   secret,
		Lifetime: 24 * time.Hour,
		DB:       db,
	})
	if err != nil {
		log.Fatal(err)
	}
	defer g.Close()
}

// add-logout.md
func _(mux *http.ServeMux, g *guard.Guard) {
	mux.HandleFunc("POST /logout", g.Logout)
	mux.HandleFunc("POST /logout-everywhere", g.LogoutEverywhere)
}

// add-logout.md
func _(ctx context.Context, g *guard.Guard) (_ guard.UserStatus, err error) {
	err = g.Suspend(ctx, "alice")
	err = g.SuspendUntil(ctx, "alice", time.Now().AddDate(0, 0, 7)) // A later call replaces the end.
	err = g.Reinstate(ctx, "alice")
	status, err := g.UserStatus("alice") // Is she banned, until when, and which of her tokens have ended?
	return status, err
}

// database.md
func _(url string) error {
	own, err := sql.Open("pgx", url) // Pass this pool as DB.
	own.SetMaxOpenConns(4)           // Package sessions needs at least three.
	own.SetMaxIdleConns(4)
	return err
}

// guard.md
var _ = guard.Config{
	Issuer: token.TrustedIssuer{
		Issuer:     "https://login.example", // the tokens' iss; without one, use any name and set AllowNoIss
		Audience:   []string{"shop"},        // if the tokens have aud; otherwise they get 503
		Algorithms: []string{"RS256"},
		JWKSFile:   "public.pem", // PEM or a key set; or use PublicKeys, or JWKSURL
	},
}

// monitoring.md
func _(registry *prometheus.Registry, mux *http.ServeMux, g *guard.Guard) {
	registry.MustRegister(guardmetrics.Of(g))
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
}

type tenantUsers interface {
	IsMember(ctx context.Context, user, tenant string) (bool, error)
}

// sessions.md
func _(users tenantUsers) sessions.Config {
	return sessions.Config{Claims: func(ctx context.Context, user string) (map[string]any, error) {
		tenant, _ := sessions.LoginClaims(ctx)["tenant"].(string)
		isMember, err := users.IsMember(ctx, user, tenant)
		if err == nil && !isMember {
			err = sessions.ErrNoUser
		}
		return nil, err
	}}
}

// the tables of guard.md
func _(ctx context.Context, g *guard.Guard, raw string, options []token.Option) {
	_ = guard.Config{Issuer: token.TrustedIssuer{Issuer: "shop", Audience: []string{"web"}}}
	_ = token.PrefixedSubject("acme", "1")
	_ = g.Middleware(options...)
	_ = g.Middleware(token.OutliveLogout())
	_, _ = g.Check(ctx, raw)
}

// the tables of followers.md and sessions.md
func _(g *guard.Guard, job *token.Verified, s *sessions.Manager, w http.ResponseWriter) {
	_ = g.Node().Check(job.Token)
	var tokens sessions.Tokens
	s.SetCookie(w, tokens)
}
