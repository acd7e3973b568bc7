// Command gin is an application that has its own login with appleboy/gin-jwt.
// The lines that end in "// +" add logout:
//
//	POST /oauth2/revoke    revokes the token in the form field "token"
//	DELETE /v1/session     logs out this device
//	DELETE /v1/sessions    logs out everywhere
//
// The tokens are dated in whole seconds, so a login in the same second as "log out everywhere" is refused too.
package main

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"log"
	"net/http"
	"os"
	"os/signal"
	"time"

	jwt "github.com/appleboy/gin-jwt/v2"
	"github.com/gin-gonic/gin"

	"rescind/cluster" // +
	"rescind/httpapi" // +
	"rescind/token"   // +
)

// newApp returns the application, and a function that stops it. dir is the data directory for revocations.
func newApp(
	ctx context.Context, dir string, secret []byte, password string, now func() time.Time,
) (handler http.Handler, closeApp func()) {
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
	router.POST("/refresh", auth.RefreshHandler)
	router.GET("/hello", auth.MiddlewareFunc(), func(c *gin.Context) {
		c.String(http.StatusOK, "hello %s\n", c.GetString(jwt.IdentityKey))
	})

	node := must(cluster.Open(ctx, cluster.Config{DataDir: dir}))                                                // +
	trust := []token.TrustedIssuer{{Issuer: "shop", Preset: "gin-jwt", HS256Secret: secret, RefreshWindow: day}} // +
	verifier := must(token.NewVerifier(ctx, token.VerifierConfig{Checker: node, Issuers: trust}))                // +
	logout := must(httpapi.New(httpapi.Config{Node: node, Verifier: verifier})).PublicHandler()                  // +
	mux := http.NewServeMux()                                                                                    // +
	mux.Handle("/", token.Middleware(verifier, token.Public("/login"))(router))                                  // +
	mux.Handle("/refresh", token.Middleware(verifier, token.RequireRefreshToken())(router))                      // +
	mux.Handle("DELETE /v1/", logout)                                                                            // +
	mux.Handle("POST /oauth2/revoke", logout)                                                                    // +
	return mux, func() { verifier.Close(); node.Close() }                                                        // +
}

const day = 24 * time.Hour

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	secret, password := os.Getenv("JWT_SECRET"), os.Getenv("PASSWORD")
	if len(secret) < 32 || password == "" {
		log.Fatal("set JWT_SECRET to 32 or more random characters, and PASSWORD to the users' password")
	}
	handler, closeApp := newApp(ctx, "data", []byte(secret), password, time.Now)
	defer closeApp()
	server := &http.Server{Addr: "127.0.0.1:8000", Handler: handler, ReadHeaderTimeout: 5 * time.Second}
	context.AfterFunc(ctx, func() { server.Close() })
	log.Print("log in with: curl -X POST -u ada http://127.0.0.1:8000/login")
	if err := server.ListenAndServe(); err != http.ErrServerClosed {
		log.Print(err)
	}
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
