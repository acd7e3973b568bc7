// Command echo is an application that has its own login with labstack/echo-jwt.
// The lines that end in "// +" add logout:
//
//	POST /logout               logs out this device
//	POST /logout-everywhere    logs out all devices
//
// Without RESCIND_* variables, it runs alone. docs/deploy/in-memory.md shows how replicas find each other.
package main

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/golang-jwt/jwt/v5"
	echojwt "github.com/labstack/echo-jwt/v4"
	"github.com/labstack/echo/v4"

	"rescind/guard"      // +
	"rescind/guard/auto" // +
	"rescind/token"      // +
)

// newApp returns the application, and a function that stops it.
func newApp(
	ctx context.Context, secret []byte, password string, now func() time.Time,
) (handler http.Handler, closeApp func() error) {
	g := must(auto.Open(ctx, guard.Config{Secret: secret, Lifetime: 24 * time.Hour})) // +

	// issue answers with an access token and a refresh token that have these claims.
	issue := func(c echo.Context, claims jwt.MapClaims) (err error) {
		tokens := map[string]string{}
		for kind, lifetime := range map[string]time.Duration{"access": time.Hour, "refresh": 24 * time.Hour} {
			claims["token_type"], claims["iat"], claims["exp"] = kind, now().Unix(), now().Add(lifetime).Unix()
			if tokens[kind], err = jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret); err != nil {
				return err
			}
		}
		return c.JSON(http.StatusOK, tokens)
	}

	router := echo.New()
	router.POST("/login", func(c echo.Context) error {
		user, ok := authenticate(c.Request(), password)
		if !ok {
			return echo.ErrUnauthorized
		}
		return issue(c, jwt.MapClaims{
			"sub": user,
			"sid": rand.Text(), // +
		})
	})
	router.POST("/refresh", func(c echo.Context) error {
		raw, _ := token.Bearer(c.Request())                                   // +
		if _, err := g.CheckRefresh(c.Request().Context(), raw); err != nil { // +
			return echo.NewHTTPError(token.Status(err)) // +
		} // +
		return issue(c, claimsOf(c))
	}, echojwt.JWT(secret))
	router.GET("/hello", hello,
		echo.WrapMiddleware(g.Protect), // +
		echojwt.JWT(secret),
	)
	router.POST("/logout", echo.WrapHandler(http.HandlerFunc(g.Logout)))                      // +
	router.POST("/logout-everywhere", echo.WrapHandler(http.HandlerFunc(g.LogoutEverywhere))) // +
	return router, g.Close                                                                    // +
}

func claimsOf(c echo.Context) jwt.MapClaims { return c.Get("user").(*jwt.Token).Claims.(jwt.MapClaims) }

func hello(c echo.Context) error {
	user, _ := claimsOf(c).GetSubject()
	return c.String(http.StatusOK, "hello "+user+"\n")
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	secret, password := os.Getenv("JWT_SECRET"), os.Getenv("PASSWORD")
	if len(secret) < 32 || password == "" {
		log.Fatal("set JWT_SECRET to 32 or more random characters, and PASSWORD to the users' password")
	}
	handler, closeApp := newApp(ctx, []byte(secret), password, time.Now)
	defer closeApp()
	server := &http.Server{Addr: "127.0.0.1:8000", Handler: handler, ReadHeaderTimeout: 5 * time.Second}
	log.Print("log in with: curl -X POST -u ada http://127.0.0.1:8000/login")
	failed := make(chan error, 1)
	go func() { failed <- server.ListenAndServe() }()
	select {
	case err := <-failed:
		log.Print(err)
	case <-ctx.Done():
	}

	draining, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	server.Shutdown(draining) // Open requests finish before the application closes.
}

// authenticate stands in for the application's user database.
func authenticate(r *http.Request, password string) (user string, ok bool) {
	user, given, _ := r.BasicAuth()
	return user, user != "" && subtle.ConstantTimeCompare([]byte(given), []byte(password)) == 1
}

// must ends the program if it cannot start.
func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
