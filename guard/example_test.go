package guard_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
)

// exampleGuard returns a guard on a node for tests. A program calls auto.Open instead.
func exampleGuard(cfg guard.Config) *guard.Guard {
	cfg.Lifetime, cfg.Logger = 24*time.Hour, slog.New(slog.DiscardHandler)
	g, err := guard.New(context.Background(), rescindtest.NewNode(time.Now), cfg)
	if err != nil {
		log.Fatal(err)
	}
	return g
}

func ExampleGuard_ParseWithClaims() {
	g := exampleGuard(guard.Config{Secret: secret})
	defer g.Close()
	var claims jwt.RegisteredClaims
	_, err := g.ParseWithClaims(context.Background(), mint(jwt.MapClaims{"sub": "ada"}), &claims)
	fmt.Println(claims.Subject, err)
	// Output: ada <nil>
}

func ExampleGuard_Middleware() {
	g := exampleGuard(guard.Config{Secret: secret})
	defer g.Close()
	articles := g.Middleware(token.Optional())(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, loggedIn := token.FromContext(r.Context())
		fmt.Println("logged in:", loggedIn)
	}))
	articles.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/articles", nil))
	// Output: logged in: false
}

func ExampleGuard_UntilLogout() {
	ctx, g := context.Background(), exampleGuard(guard.Config{Secret: secret})
	defer g.Close()
	raw := mint(jwt.MapClaims{"sub": "ada", "sid": "phone"})
	verified, _ := g.Check(ctx, raw)
	stream, cancel := g.UntilLogout(ctx, verified)
	defer cancel()

	g.LogoutToken(ctx, raw)
	<-stream.Done()
	fmt.Println(errors.Is(context.Cause(stream), token.ErrRevoked))
	// Output: true
}

func ExampleGuard_Verifier() {
	g := exampleGuard(guard.Config{Secret: secret})
	defer g.Close()
	verifier := g.Verifier() // The interceptors of package tokengrpc take this value.
	verified, err := verifier.Verify(mint(jwt.MapClaims{"sub": "ada"}))
	fmt.Println(verified.Token.Subject, err)
	// Output: ada <nil>
}

func ExampleGuard_Rotate() {
	ctx, g := context.Background(), exampleGuard(guard.Config{Secret: secret, RefreshSecret: refreshSecret})
	defer g.Close()
	raw := mintWith(jwt.SigningMethodHS256, refreshSecret, jwt.MapClaims{"sub": "ada", "sid": "phone", "jti": "first"})
	verified, err := g.Rotate(ctx, raw)
	fmt.Println(verified.Token.Session, err) // Mint the next tokens with this sid and the same auth_time.

	_, err = g.CheckRefresh(ctx, raw)
	fmt.Println(token.Reason(err))
	// Output:
	// phone <nil>
	// the token has already been exchanged for a new one
}

func ExampleConfig_otherSecrets() {
	g := exampleGuard(guard.Config{Secret: longSecret, OtherSecrets: [][]byte{secret}})
	defer g.Close()
	_, err := g.Check(context.Background(), mintWith(jwt.SigningMethodHS256, secret, jwt.MapClaims{"sub": "ada"}))
	fmt.Println(err)
	// Output: <nil>
}

func ExampleGuard_CheckClaims() {
	g := exampleGuard(guard.Config{OwnParser: true})
	defer g.Close()
	c := guard.Claims{Raw: "a-verified-token", User: "ada", IssuedAt: time.Now(), ExpiresAt: time.Now().Add(time.Hour)}
	fmt.Println(g.CheckClaims(context.Background(), c))
	// Output: <nil>
}

func ExampleGuard_LogoutClaims() {
	ctx, g := context.Background(), exampleGuard(guard.Config{OwnParser: true})
	defer g.Close()
	c := guard.Claims{Raw: "a-verified-token", User: "ada", IssuedAt: time.Now(), ExpiresAt: time.Now().Add(time.Hour)}
	fmt.Println(g.LogoutClaims(ctx, c), errors.Is(g.CheckClaims(ctx, c), token.ErrRevoked))
	// Output: <nil> true
}

func ExampleGuard_UseOnce() {
	ctx, g := context.Background(), exampleGuard(guard.Config{Secret: secret})
	defer g.Close()
	link := guard.Claims{Raw: "a-verified-link", User: "ada", IssuedAt: time.Now(), ExpiresAt: time.Now().Add(time.Hour)}
	fmt.Println(g.UseOnce(ctx, link), errors.Is(g.UseOnce(ctx, link), token.ErrConsumed))
	// Output: <nil> true
}
