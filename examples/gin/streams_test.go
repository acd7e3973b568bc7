package main

import (
	"context"
	"io"
	"net/http"
	"testing"

	"github.com/gin-gonic/gin"

	"rescind/examples/internal/demo"
	"rescind/examples/internal/logouttest"
	"rescind/guard"
	"rescind/token"
)

// streamNews is the stream that docs/library/web-frameworks.md shows.
func streamNews(c *gin.Context, news <-chan string) {
	ctx := c.Request.Context()
	c.Stream(func(io.Writer) bool {
		select {
		case message := <-news:
			c.SSEvent("news", message)
			return true
		case <-ctx.Done(): // Without this case, the stream outlives the logout.
			c.SSEvent("end", token.Status(context.Cause(ctx)))
			return false
		}
	})
}

func TestInterruptedHandlers(t *testing.T) {
	gin.SetMode(gin.ReleaseMode)
	for name, test := range map[string]struct {
		want  logouttest.Outcome
		serve gin.HandlerFunc
	}{
		"events": {logouttest.LastEvent, func(c *gin.Context) {
			news := make(chan string, 1)
			news <- "first"
			streamNews(c, news)
		}},
		"Stream of rows": {logouttest.Broken, func(c *gin.Context) {
			c.Stream(func(w io.Writer) bool {
				io.WriteString(w, "a row\n")
				<-c.Request.Context().Done()
				return false
			})
		}},
		"no row": {logouttest.Refused, func(c *gin.Context) {
			c.Status(http.StatusOK)
			<-c.Request.Context().Done()
		}},
		"panic": {logouttest.Broken, func(c *gin.Context) {
			c.String(http.StatusOK, "a row\n")
			<-c.Request.Context().Done()
			panic(http.ErrAbortHandler)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			logouttest.Interrupt(t, test.want, func(g *guard.Guard, isWaiting func()) demo.Server {
				router := gin.New()
				router.GET("/", gin.RecoveryWithWriter(io.Discard), protect(g), func(*gin.Context) { isWaiting() }, test.serve)
				return demo.NewServer(router)
			})
		})
	}
}
