package main

import (
	"fmt"
	"net/http"
	"strings"

	jwt "github.com/appleboy/gin-jwt/v2"
	"github.com/gin-gonic/gin"

	"rescind/guard"
	"rescind/token"
)

// callerKey names the caller's *token.Verified in Gin's context.
const callerKey = "caller"

// protect refuses a request that has no valid access token, or that has a logged-out one.
func protect(g *guard.Guard) gin.HandlerFunc {
	return func(c *gin.Context) {
		refuse := token.ErrorHandler(func(_ http.ResponseWriter, _ *http.Request, err error) { abort(c, err) })
		admit := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			caller, _ := token.FromContext(r.Context())
			c.Set(callerKey, caller)
			c.Request = r
			c.Next() // The middleware may end the request's context when it returns.
		})
		g.Middleware(refuse)(admit).ServeHTTP(c.Writer, c.Request)
	}
}

// abort answers in gin-jwt's format. Gin runs the next handler even after an answer, unless the context is aborted.
func abort(c *gin.Context, err error) {
	status := token.Status(err)
	if status == http.StatusServiceUnavailable {
		c.Header("Retry-After", "1")
	}
	c.Header("WWW-Authenticate", token.Challenge(err, "api"))
	c.Error(err) // for Gin's logger
	c.AbortWithStatusJSON(status, gin.H{"code": status, "message": http.StatusText(status)})
}

// protectRefresh checks the very token that auth.RefreshHandler is about to renew.
func protectRefresh(g *guard.Guard, auth *jwt.GinJWTMiddleware) gin.HandlerFunc {
	return func(c *gin.Context) {
		parsed, _ := auth.ParseToken(c) // The error may only say that the token has expired, which a refresh allows.
		if parsed == nil {
			abort(c, token.ErrNoToken)
			return
		}
		if _, err := g.CheckRefresh(c.Request.Context(), parsed.Raw); err != nil {
			abort(c, err)
		}
	}
}

// placesOf translates gin-jwt's TokenLookup for guard.Config.TokenFrom. The guard must read every place that
// gin-jwt reads, or a logged-out token could pass.
func placesOf(tokenLookup string) ([]token.Extractor, error) {
	var places []token.Extractor
	for place := range strings.SplitSeq(strings.ReplaceAll(tokenLookup, " ", ""), ",") {
		switch kind, name, _ := strings.Cut(place, ":"); kind {
		case "header":
			places = append(places, token.Schemes{"Bearer"}.FromHeader(name)) // The scheme is gin-jwt's TokenHeadName.
		case "cookie":
			places = append(places, token.FromCookie(name))
		case "query":
			places = append(places, token.FromQuery(name))
		default:
			return nil, fmt.Errorf("TokenLookup has %q, but the guard reads only a header, cookie or query", place)
		}
	}
	return places, nil
}
