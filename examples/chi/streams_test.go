package main

import (
	"io"
	"net/http"
	"testing"

	"github.com/go-chi/chi/v5"
	"github.com/go-chi/chi/v5/middleware"

	"rescind/examples/internal/demo"
	"rescind/examples/internal/logouttest"
	"rescind/guard"
)

func TestInterruptedExport(t *testing.T) {
	for rows, want := range map[string]logouttest.Outcome{"": logouttest.Refused, "a row\n": logouttest.Broken} {
		logouttest.Interrupt(t, want, func(g *guard.Guard, isWaiting func()) demo.Server {
			router := chi.NewRouter()
			router.Use(middleware.Logger, middleware.Recoverer, middleware.Compress(5), g.Protect)
			router.Get("/", func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Content-Type", "text/plain")
				if rows != "" {
					io.WriteString(w, rows)
				}
				isWaiting()
				<-r.Context().Done()
			})
			return demo.NewServer(router)
		})
	}
}
