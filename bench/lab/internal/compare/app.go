package compare

// This file has the README's application, once with the guard and once with golang-jwt and a denylist.

import (
	"context"
	"database/sql"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/redis/rueidis"

	"rescind/bench/internal/fixture"
	"rescind/guard"
	"rescind/token"
)

// app holds the handlers of an application. hello needs a valid token, and answers with the user's name.
type app struct{ hello, logout http.HandlerFunc }

type appClaims struct {
	jwt.RegisteredClaims
	Session string `json:"sid"`
}

// logIn returns a token with the README's claims. A token of a key pair also names its issuer and audience.
func logIn(signer *fixture.Signer, user int) (string, error) {
	now := time.Now()
	claims := jwt.MapClaims{
		"sub": fmt.Sprint("user-", user), "sid": sessionOf(user),
		"iat": now.Unix(), "exp": now.Add(fixture.TokenLifetime).Unix(),
	}
	if signer.Alg != "HS256" {
		claims["iss"], claims["aud"] = fixture.Issuer, fixture.Audience
	}
	return signer.SignClaims(claims)
}

func sessionOf(user int) string { return fixture.TokenID(uint64(user)) }

// guardOpener is auto.Open or sqlguard.Open.
type guardOpener func(context.Context, guard.Config) (*guard.Guard, error)

// guardedApp returns the application with a guard from openGuard.
func guardedApp(
	ctx context.Context, f *fixture.Fixture, open guardOpener, signer *fixture.Signer, environ []string,
) (app, error) {
	g, err := openGuard(ctx, f, open, signer, environ)
	if err != nil {
		return app{}, err
	}
	return appOf(g), nil
}

// openGuard calls open with the given variables. The guard closes with f.
func openGuard(
	ctx context.Context, f *fixture.Fixture, open guardOpener, signer *fixture.Signer, environ []string,
) (*guard.Guard, error) {
	db, err := openPool(f, environ)
	if err != nil {
		return nil, err
	}
	g, err := open(ctx, guardConfig(db, signer, environ))
	if err == nil {
		f.DeferErr(g.Close)
	}
	return g, err
}

func guardConfig(db *sql.DB, signer *fixture.Signer, environ []string) guard.Config {
	cfg := guard.Config{Lifetime: fixture.TokenLifetime, DB: db, Logger: fixture.Quiet}
	if db != nil { // Some benchmarks mint their tokens before they start a replica.
		firstDeployment := "RESCIND_STORE_EMPTY_UNTIL=" + time.Now().Add(time.Hour).Format(time.RFC3339)
		environ = append(slices.Clip(environ), firstDeployment)
	}
	cfg.Getenv = func(name string) string { return fixture.LookUpVariable(environ, name) }
	if cfg.Secret, _ = signer.Public.([]byte); cfg.Secret == nil {
		cfg.Issuer = signer.Trust
	}
	return cfg
}

func appOf(g *guard.Guard) app {
	hello := g.Protect(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		claims, err := token.ClaimsFrom[appClaims](r.Context())
		if err != nil {
			w.WriteHeader(http.StatusInternalServerError)
		}
		_, _ = io.WriteString(w, claims.Subject)
	}))
	return app{hello: hello.ServeHTTP, logout: g.Logout}
}

type claimsKey struct{}

// denylistApp verifies tokens with golang-jwt, and looks their sessions up in list.
func denylistApp(signer *fixture.Signer, list denylist) app {
	parser := jwt.NewParser(jwt.WithValidMethods([]string{signer.Alg}), jwt.WithExpirationRequired())
	protect := func(next http.HandlerFunc) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			raw, claims := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "), new(appClaims)
			if _, err := parser.ParseWithClaims(raw, claims, signer.Key); err != nil {
				w.WriteHeader(http.StatusUnauthorized)
				return
			}
			switch revoked, err := list.revoked(r.Context(), claims.Session); {
			case err != nil:
				w.WriteHeader(http.StatusServiceUnavailable)
			case revoked:
				w.WriteHeader(http.StatusUnauthorized)
			default:
				next(w, r.WithContext(context.WithValue(r.Context(), claimsKey{}, claims)))
			}
		}
	}
	claimsOf := func(r *http.Request) *appClaims { return r.Context().Value(claimsKey{}).(*appClaims) }
	return app{
		hello: protect(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, claimsOf(r).Subject) }),
		logout: protect(func(w http.ResponseWriter, r *http.Request) {
			if list.revoke(r.Context(), claimsOf(r).Session) != nil {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}),
	}
}

// cachedRedisKeys is redisKeys with client-side caching: rueidis keeps each answer until Redis invalidates it.
type cachedRedisKeys struct{ client rueidis.Client }

func newCachedRedisKeys(f *fixture.Fixture, addr string) (denylist, error) {
	client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{addr}})
	if err != nil {
		return nil, err
	}
	f.Defer(client.Close)
	return cachedRedisKeys{client}, nil
}

func (r cachedRedisKeys) revoked(ctx context.Context, id string) (bool, error) {
	err := r.client.DoCache(ctx, r.client.B().Get().Key(redisKey(id)).Cache(), fixture.TokenLifetime).Error()
	if rueidis.IsRedisNil(err) {
		return false, nil
	}
	return err == nil, err
}

func (r cachedRedisKeys) revoke(ctx context.Context, id string) error {
	return r.client.Do(ctx, r.client.B().Set().Key(redisKey(id)).Value("1").Ex(fixture.TokenLifetime).Build()).Error()
}
