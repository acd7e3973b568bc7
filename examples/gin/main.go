// Command gin adds logout to a Gin application that logs its users in with appleboy/gin-jwt 2. Copy guard.go into your
// own application. Package demo lists the routes, and docs/library/web-frameworks.md names the traps.
package main

import (
	"context"
	"crypto/rand"
	"net/http"

	jwt "github.com/appleboy/gin-jwt/v2"
	"github.com/gin-gonic/gin"

	"rescind/examples/internal/demo"
	"rescind/guard"
	"rescind/guard/gossipguard"
	"rescind/token"
)

// tokenLookup tells both gin-jwt and the guard where requests carry their token.
var tokenLookup = "header: Authorization, cookie: jwt" // #nosec G101 -- no credential

func main() {
	app := demo.FromEnv()
	g := demo.Must(gossipguard.Open(context.Background(), guardConfig(app.Secret)))
	defer g.Close()
	demo.Run(newServer(g, app))
}

func guardConfig(secret []byte) guard.Config {
	return guard.Config{
		Secret:    secret,
		Lifetime:  demo.AccessLifetime + demo.RefreshLifetime,
		Issuer:    token.TrustedIssuer{Preset: "gin-jwt", RefreshWindow: demo.RefreshLifetime},
		TokenFrom: demo.Must(placesOf(tokenLookup)),
	}
}

func newServer(g *guard.Guard, app demo.App) demo.Server {
	auth := demo.Must(jwt.New(&jwt.GinJWTMiddleware{
		Key:            app.Secret,
		Timeout:        demo.AccessLifetime,
		MaxRefresh:     demo.RefreshLifetime,
		TimeFunc:       app.Now,
		TokenLookup:    tokenLookup,
		SendCookie:     true,
		SecureCookie:   true,
		CookieHTTPOnly: true,
		CookieSameSite: http.SameSiteLaxMode,
		Authenticator: func(c *gin.Context) (any, error) {
			user, ok := app.Authenticate(c.GetHeader("Authorization"))
			if !ok {
				return nil, jwt.ErrFailedAuthentication
			}
			// Make the sid here and not in PayloadFunc, which gin-jwt 3 calls again at each refresh.
			return map[string]any{jwt.IdentityKey: user, "sid": rand.Text()}, nil
		},
		PayloadFunc: func(login any) jwt.MapClaims { return login.(map[string]any) },
	}))

	gin.SetMode(gin.ReleaseMode)
	router := gin.New()
	router.POST("/login", auth.LoginHandler)
	router.POST("/refresh", protectRefresh(g, auth), auth.RefreshHandler)
	router.POST("/logout", gin.WrapF(g.Logout))
	router.POST("/logout-everywhere", gin.WrapF(g.LogoutEverywhere))

	private := router.Group("/", protect(g), auth.MiddlewareFunc())
	private.GET("/hello", func(c *gin.Context) {
		c.String(http.StatusOK, "%s\n", app.Greet(c.GetString(jwt.IdentityKey)))
	})
	private.GET("/events", func(c *gin.Context) {
		caller := c.MustGet(callerKey).(*token.Verified)
		ctx, stop := g.UntilLogout(c.Request.Context(), caller)
		defer stop()

		c.SSEvent("", app.Greet(caller.Token.Subject))
		c.Writer.Flush()
		<-ctx.Done()
		c.SSEvent("", token.Status(context.Cause(ctx)))
	})
	return demo.NewServer(router)
}
