package main

import (
	"cmp"
	"context"
	"io"
	"testing"

	"github.com/gofiber/fiber/v3"

	"rescind/examples/internal/demo"
	"rescind/examples/internal/logouttest"
	"rescind/guard"
	"rescind/token"
)

// sendRows is the export that docs/library/web-frameworks.md shows.
func sendRows(c fiber.Ctx, g *guard.Guard, export func(context.Context, io.Writer) error) error {
	caller, _ := token.FromContext(c)
	ctx, stop := g.UntilLogout(context.Background(), caller)
	rows, w := io.Pipe()
	go func() {
		defer stop()
		err := export(ctx, w)
		w.CloseWithError(cmp.Or(err, ctx.Err())) // An error breaks the transfer.
	}()
	return c.SendStream(rows)
}

func TestInterruptedExport(t *testing.T) {
	for _, rows := range []string{"", "a row\n"} {
		logouttest.Interrupt(t, logouttest.Broken, func(g *guard.Guard, isWaiting func()) demo.Server {
			export := func(ctx context.Context, w io.Writer) error {
				if rows != "" {
					io.WriteString(w, rows)
				}
				isWaiting()
				<-ctx.Done()
				return nil
			}
			router := fiber.New()
			router.Get("/", protect(g), func(c fiber.Ctx) error { return sendRows(c, g, export) })
			return server{router: router}
		})
	}
}
