// Command gin is an application that has its own login with appleboy/gin-jwt.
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

	jwt "github.com/appleboy/gin-jwt/v2"
	"github.com/gin-gonic/gin"

	"rescind/guard"      // +
	"rescind/guard/auto" // +
	"rescind/token"      // +
)

// newApp returns the application, and a function that stops it.
func newApp(
	ctx context.Context, secret []byte, password string, now func() time.Time,
) (handler http.Handler, closeApp func() error) {
	issuer := token.TrustedIssuer{Preset: "gin-jwt", RefreshWindow: day}                               // +
	g := must(auto.Open(ctx, guard.Config{Secret: secret, Issuer: issuer, Lifetime: time.Hour + day})) // +

	auth := must(jwt.New(&jwt.GinJWTMiddleware{
		Key: secret, Timeout: time.Hour, MaxRefresh: day, TimeFunc: now,
		Authenticator: func(c *gin.Context) (any, error) {
			if user, ok := authenticate(c.Request, password); ok {
				return user, nil
			}
			return nil, jwt.ErrFailedAuthentication
		},
		PayloadFunc: func(user any) jwt.MapClaims {
			return jwt.MapClaims{
				jwt.IdentityKey: user,
				"sid":           rand.Text(), // +
			}
		},
	}))
	gin.SetMode(gin.ReleaseMode)
	router := gin.New()
	router.POST("/login", auth.LoginHandler)
	router.POST("/refresh",
		require(g.CheckRefresh), // +
		auth.RefreshHandler,
	)
	router.GET("/hello",
		require(g.Check), // +
		auth.MiddlewareFunc(),
		func(c *gin.Context) { c.String(http.StatusOK, "hello %s\n", c.GetString(jwt.IdentityKey)) },
	)
	router.POST("/logout", gin.WrapF(g.Logout))                      // +
	router.POST("/logout-everywhere", gin.WrapF(g.LogoutEverywhere)) // +
	return router, g.Close                                           // +
}

// require turns one of the guard's checks into middleware.
func require(check func(context.Context, string) (*token.Verified, error)) gin.HandlerFunc { // +
	return func(c *gin.Context) { // +
		raw, _ := token.Bearer(c.Request)                          // +
		if _, err := check(c.Request.Context(), raw); err != nil { // +
			c.AbortWithStatus(token.Status(err)) // +
		} // +
	} // +
} // +

const day = 24 * time.Hour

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
