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
	"rescind/guard/sessions"
)

const usualRoundTrip = 2 * time.Millisecond

func newLink() guard.Claims {
	now := time.Now()
	return guard.Claims{Raw: rand.Text(), User: rand.Text(), IssuedAt: now, ExpiresAt: now.Add(time.Hour)}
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

// The baseline is Suspend. Each user has one session.
func BenchmarkForget(b *testing.B) {
	const count = 50
	benchEachServer(b, 0, func(b *testing.B, d benchDatabase) {
		g := d.guard(b)
		s := must(sessions.New(b.Context(), g, sessions.Config{}))(b)
		prepare := func() func(int) error {
			users := make([]string, count)
			for i := range users {
				users[i] = rand.Text()
				must(s.Login(b.Context(), users[i], sessions.Options{}))(b)
			}
			return func(i int) error { return s.Forget(b.Context(), users[i]) }
		}
		compare(b, count, 1, prepare, func(int) error { return g.Suspend(b.Context(), rand.Text()) })
	})
}

// The baseline is the login of a user with ten sessions. At the limit, each login also ends a session, so that case has
// a second baseline: a user with ten sessions at a limit of ten.
func BenchmarkLoginAmongManySessions(b *testing.B) {
	const count = 10
	benchEachServer(b, 0, func(b *testing.B, d benchDatabase) {
		g := d.guard(b)

		// Each call logs in another one of the users, so that they gain only one session in each iteration.
		logins := func(limit, users, existing int) func(int) error {
			s := must(sessions.New(b.Context(), g, sessions.Config{MaxPerUser: limit}))(b)
			prefix := rand.Text()
			login := func(i int) error {
				_, err := s.Login(b.Context(), fmt.Sprint(prefix, i%users), sessions.Options{})
				return err
			}
			timeCalls(b, users*existing, 1, login)
			return login
		}
		run := func(name string, login, baseline func(int) error) {
			b.Run(name, func(b *testing.B) { compare(b, count, 1, func() func(int) error { return login }, baseline) })
		}

		run("900", logins(0, 1, 900), logins(0, count, 10))
		atLimit := logins(0, 1, 1000)
		run("1000", atLimit, logins(0, count, 10))
		run("1000 against a limit of 10", atLimit, logins(10, 1, 10))
	})
}
