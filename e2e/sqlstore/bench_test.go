package sqlstore

// Each benchmark reports the time of a call as a ratio to a baseline from the same run:
//
//	go test -C e2e ./sqlstore -run '^$' -bench . -benchtime 5x

import (
	"crypto/rand"
	"fmt"
	"testing"
	"time"

	"rescind/guard"
)

const usualRoundTrip = 2 * time.Millisecond

func newLink() guard.Claims {
	return guard.Claims{Raw: rand.Text(), User: rand.Text(), IssuedAt: time.Now(), ExpiresAt: time.Now().Add(time.Hour)}
}

// The baseline is a plain INSERT through a pool of the same size.
func BenchmarkUseOnce(b *testing.B) {
	benchEachServer(b, usualRoundTrip, func(b *testing.B, d benchDatabase) {
		g := d.guard(b)
		insert := d.plainInserts(b)
		prepare := func() func(int) error {
			return func(int) error { return g.UseOnce(b.Context(), newLink()) }
		}
		for _, load := range []struct{ callers, count int }{{1, 30}, {64, 640}, {3000, 3000}} {
			b.Run(fmt.Sprint("callers=", load.callers), func(b *testing.B) {
				compare(b, load.count, load.callers, prepare, insert)
			})
		}
	})
}

// The baseline is a plain INSERT, without HTTP and without signatures.
func BenchmarkStrictServer(b *testing.B) {
	const count, callers = 320, 64
	benchEachServer(b, usualRoundTrip, func(b *testing.B, d benchDatabase) {
		s := d.server(b, "--issuer.refresh-mode=strict")
		insert := d.plainInserts(b)
		b.Run("consume", func(b *testing.B) {
			compare(b, count, callers, func() func(int) error {
				tokens := s.issue(b, count, "/v1/one-time-tokens", `,"purpose":"login"`)
				return func(i int) error {
					_, err := s.post("/v1/tokens/consume", tokens[i].Link, `{"mode":"strict","purpose":"login"}`)
					return err
				}
			}, insert)
		})
		b.Run("refresh", func(b *testing.B) {
			compare(b, count, callers, func() func(int) error {
				tokens := s.issue(b, count, "/v1/sessions", "")
				return func(i int) error {
					_, err := s.post("/oauth2/token", "", "grant_type=refresh_token&refresh_token="+tokens[i].Refresh)
					return err
				}
			}, insert)
		})
	})
}
