package main

import (
	"crypto/rand"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/golang-jwt/jwt/v5"

	"rescind/examples/internal/demo"
	"rescind/guard"
	"rescind/token"
)

// mountRoutes has the routes that docs/library/web-frameworks.md shows for Gin without gin-jwt.
func mountRoutes(router *gin.Engine, g *guard.Guard) {
	router.POST("/logout", gin.WrapF(g.Logout))
	router.POST("/logout-everywhere", gin.WrapF(g.LogoutEverywhere))

	private := router.Group("/", protect(g))
	private.GET("/me", func(c *gin.Context) {
		caller := c.MustGet(callerKey).(*token.Verified)
		c.String(http.StatusOK, "hello, %s\n", caller.Token.Subject)
	})
}

func TestRoutesWithoutGinJWT(t *testing.T) {
	secret := []byte(rand.Text() + rand.Text())
	g, _ := newGuard(t, guard.Config{Secret: secret, Lifetime: time.Hour})
	router := gin.New()
	mountRoutes(router, g)

	now := time.Now().Unix()
	claims := jwt.MapClaims{"sub": "ada", "iat": now, "exp": now + 600}
	raw := demo.Must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret))
	expect := func(status int, method, path string) {
		t.Helper()
		w := httptest.NewRecorder()
		r := httptest.NewRequest(method, path, nil)
		r.Header.Set("Authorization", "Bearer "+raw)
		router.ServeHTTP(w, r)
		if w.Code != status {
			t.Errorf("%s %s answers %d, want %d: %s", method, path, w.Code, status, w.Body)
		}
	}
	expect(http.StatusOK, "GET", "/me")
	expect(http.StatusOK, "POST", "/logout")
	expect(http.StatusUnauthorized, "GET", "/me")
}
