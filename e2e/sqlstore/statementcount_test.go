package sqlstore

// These tests count the statements of a call, because each one costs a round trip.

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"rescind"
	"rescind/guard/sessions"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

// recordedPool returns a pool, and the tap that gets the text of its statements.
func recordedPool(t *testing.T, d *sqltest.Database) (*sql.DB, *wiretap) {
	if d.Server.Kind != sqltest.Postgres {
		return tappedPool(t, d)
	}
	tap := new(wiretap)
	config := must(pgx.ParseConfig(d.DSN()))(t)
	config.Tracer = tracer{tap: tap}
	return closing(t, stdlib.OpenDB(*config)), tap
}

// tracer records the statements of pgx, whose packets have the text only the first time.
type tracer struct{ tap *wiretap }

func (r tracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, query pgx.TraceQueryStartData) context.Context {
	r.tap.add(query.SQL)
	return ctx
}

func (tracer) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// expect fails unless a call usually sends so many statements of a kind. prepare returns the call, and is not counted.
// Routine statements fall into some calls, so the test judges the median.
func (w *wiretap) expect(t *testing.T, what string, want int, isOfKind func(string) bool, prepare func() func()) {
	t.Helper()
	const calls = 9
	var sent [][]string
	for range calls {
		call := prepare()
		w.take()
		call()
		sent = append(sent, slices.DeleteFunc(w.take(), func(statement string) bool { return !isOfKind(statement) }))
	}

	slices.SortFunc(sent, func(a, b []string) int { return len(a) - len(b) })
	if median := sent[calls/2]; len(median) != want {
		t.Errorf("%s takes %d statements, want %d:\n%q", what, len(median), want, median)
	}
}

func TestRotateTakesOneCommit(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		db, tap := recordedPool(t, d)
		r := must(tryOpen(t, db))(t)
		var rotated []string
		for _, retry := range []bool{false, true} {
			g := guardOf(t, r.Node, retry)
			for name, age := range map[string]time.Duration{"an old token": 5 * time.Minute, "a young token": 0} {
				tap.expect(t, name, 1, isAppend, func() func() {
					raw := mintRefresh(t, rand.Text(), age)
					rotated = append(rotated, raw)
					return func() { must(g.Rotate(t.Context(), raw))(t) }
				})
			}
		}

		// A new replica loads only what is in the database.
		later := guardOf(t, open(t, d).Node, false)
		for _, raw := range rotated {
			if _, err := later.CheckRefresh(t.Context(), raw); !errors.Is(err, token.ErrReused) {
				t.Fatalf("a rotated token gets %v", err)
			}
		}
	})
}

func TestRotationsCounterIsStoredWithoutItsMainRecord(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		r := open(t, d)
		reader := open(t, d)

		key := rescind.Key{Scope: rescind.ScopeSID, Issuer: "app", ID: rescind.DerivedIDPrefix + rand.Text()}
		counter := rescind.Revocation{Key: key, Counter: 1, Purpose: nodeapi.BeforeRotation}
		must(r.Revoke(t.Context(), counter, rescind.AckLocal))(t)
		fixtures.Eventually(t, "the counter is in the database", func() bool {
			return nodeapi.CounterReached(reader.Node, key, 1)
		})
	})
}

// isOfCall reports whether a statement is of a kind that the calls of package sessions wait for.
func isOfCall(statement string) bool {
	isListing := strings.Contains(statement, "rescind reads peers")
	return strings.Contains(statement, "rescind_sessions") || isAppend(statement) || isListing
}

func TestStatementsOfSessions(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		db, tap := recordedPool(t, d)
		g, _, err := openGuard(t, db, "RESCIND_GOSSIP_OFF=true")
		a := sessionsOf(t, must(g, err)(t), sessions.Config{MaxPerUser: 1})

		// withSession returns a function that logs a new user in, and then prepares a call for that user.
		withSession := func(prepare func(user string, first sessions.Tokens) func()) func() func() {
			return func() func() {
				user := rand.Text()
				return prepare(user, a.login(t, user, sessions.Options{}))
			}
		}
		displacing := func(user string, _ sessions.Tokens) func() {
			return func() { a.login(t, user, sessions.Options{}) }
		}
		displacingIdle := func(user string, first sessions.Tokens) func() {
			must(db.Exec("UPDATE rescind_sessions SET access_until = '2020-01-01' WHERE user_id = '" + user + "'"))(t)
			return displacing(user, first)
		}
		loggingOutEverywhere := func(user string, first sessions.Tokens) func() {
			ctx := token.NewContext(t.Context(), must(g.Check(t.Context(), first.AccessToken))(t))
			return func() { must(user, g.LogoutUser(ctx, user))(t) }
		}

		tap.expect(t, "a login that displaces an idle session", 3, isOfCall, withSession(displacingIdle))
		tap.expect(t, "a login that displaces an active session", 6, isOfCall, withSession(displacing))
		if surplus := admin(t, d, "SELECT COUNT(*) - COUNT(DISTINCT user_id) FROM rescind_sessions"); surplus != "0" {
			t.Errorf("%s displaced sessions have kept their rows", surplus)
		}
		tap.expect(t, "the logout after a change of the password", 2, isOfCall, withSession(loggingOutEverywhere))
	})
}

// A lock keeps each statement running, so the pool shows how many are sent at once.
func TestBurstOfLoginsTakesHalfOfALargePool(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		const size, callers = 24, 64
		db := sized(t, poolOf(t, d.URL()), size)
		g, _, err := openGuard(t, db, "RESCIND_GOSSIP_OFF=true")
		a := sessionsOf(t, must(g, err)(t), sessions.Config{})

		unlock := blockSessions(t, d)
		var clients sync.WaitGroup
		defer clients.Wait()
		defer unlock()
		for range callers {
			clients.Go(func() { _, _ = a.Login(t.Context(), rand.Text(), sessions.Options{}) })
		}

		fixtures.Eventually(t, "half of the pool is in use", func() bool { return db.Stats().InUse >= size/2 })
		for range size / 4 { // The application gets connections too.
			defer must(db.Conn(t.Context()))(t).Close()
		}
		if waits := db.Stats().WaitCount; waits > 0 {
			t.Errorf("%d statements have waited for a connection", waits)
		}
	})
}

// The round trip is long, so that the lines arrive faster than they are stored, even on a busy machine.
func TestBulkRequestSharesItsCommits(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		const lines, maxCommits = 10_000, 25
		link := must(netfault.NewLink(netfault.Config{To: d.Server.Addr, Delay: 20 * time.Millisecond}))(t)
		t.Cleanup(link.Close)
		s := serve(t, mountSecret(t, strings.Replace(d.URL(), d.Server.Addr, link.Addr(), 1)).path())

		// A busy machine can starve the reader of the lines, so only a request with few commits proves something.
		fixtures.Eventually(t, "a request takes few commits", func() bool {
			var body strings.Builder
			for range lines {
				fmt.Fprintf(&body, `{"scope":"jti","iss":"app","id":%q}`+"\n", rand.Text())
			}
			url := "http://" + s.Addr().String() + "/v1/revocations/bulk"
			request := must(http.NewRequest(http.MethodPost, url, strings.NewReader(body.String())))(t)
			request.Header.Set("Authorization", "Bearer "+adminToken)
			request.Header.Set("Content-Type", "application/x-ndjson")

			before := s.Node().Status().Counters.Commits
			answer := must(http.DefaultClient.Do(request))(t)
			defer answer.Body.Close()
			results := string(must(io.ReadAll(answer.Body))(t))
			if strings.Contains(results, `"status":4`) {
				t.Fatalf("lines are refused: %.300s", results)
			}
			commits := s.Node().Status().Counters.Commits - before
			t.Logf("%d commits", commits)
			return strings.Contains(results, `"accepted":10000`) && commits <= maxCommits
		})
	})
}
