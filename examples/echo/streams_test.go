package main

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/labstack/echo/v5"
	"github.com/labstack/echo/v5/middleware"

	"rescind/examples/internal/demo"
	"rescind/examples/internal/logouttest"
	"rescind/guard"
)

// streamRows is the stream that docs/library/web-frameworks.md shows.
func streamRows(c *echo.Context, rows io.ReadCloser) error {
	stop := context.AfterFunc(c.Request().Context(), func() { rows.Close() })
	defer stop()
	return c.Stream(http.StatusOK, "text/csv", rows)
}

func streamOneRow(c *echo.Context) error {
	endless, _ := io.Pipe()
	return streamRows(c, struct {
		io.Reader
		io.Closer
	}{io.MultiReader(strings.NewReader("a row\n"), endless), endless})
}

func TestInterruptedHandlers(t *testing.T) {
	for name, test := range map[string]struct {
		want  logouttest.Outcome
		serve echo.HandlerFunc
	}{
		"Stream": {logouttest.Broken, streamOneRow},
		"no row": {logouttest.Refused, func(c *echo.Context) error {
			<-c.Request().Context().Done()
			return nil
		}},
		"error": {logouttest.Refused, func(c *echo.Context) error {
			<-c.Request().Context().Done()
			return c.Request().Context().Err()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			logouttest.Interrupt(t, test.want, serverOf(test.serve))
		})
	}

	t.Run("compressed", func(t *testing.T) {
		compress := middleware.GzipWithConfig(middleware.GzipConfig{MinLength: 1000})
		logouttest.Interrupt(t, logouttest.Broken, serverOf(streamOneRow, compress))
	})
}

func serverOf(serve echo.HandlerFunc, outside ...echo.MiddlewareFunc) func(*guard.Guard, func()) demo.Server {
	return func(g *guard.Guard, isWaiting func()) demo.Server {
		router := echo.New()
		router.Use(middleware.Recover())
		router.Use(outside...)
		router.GET("/", func(c *echo.Context) error {
			isWaiting()
			return serve(c)
		}, protect(g))
		return demo.NewServer(router)
	}
}
