package main

import (
	"context"
	"io"
	"net/http"
	"testing"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"rescind/examples/internal/demo"
	"rescind/examples/internal/logouttest"
	"rescind/guard"
)

func TestInterruptedStreamResponse(t *testing.T) {
	for rows, want := range map[string]logouttest.Outcome{"": logouttest.Refused, "a row\n": logouttest.Broken} {
		logouttest.Interrupt(t, want, func(g *guard.Guard, isWaiting func()) demo.Server {
			export := func(ctx huma.Context) {
				if rows != "" {
					io.WriteString(ctx.BodyWriter(), rows)
				}
				isWaiting()
				<-ctx.Context().Done()
			}

			router := http.NewServeMux()
			api := humago.New(router, huma.DefaultConfig("exports", "1"))
			api.UseMiddleware(protect(api, g))
			huma.Get(api, "/", func(context.Context, *struct{}) (*huma.StreamResponse, error) {
				return &huma.StreamResponse{Body: export}, nil
			})
			return demo.NewServer(router)
		})
	}
}
