package sqlstore

// These tests count the statements of a call, because each one costs a round trip.

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"rescind"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/testing/fixtures"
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
		counter := rescind.Revocation{Key: key, Counter: 1, Purpose: nodeapi.ForRotation}
		must(r.Revoke(t.Context(), counter, rescind.AckLocal))(t)
		fixtures.Eventually(t, "the counter is in the database", func() bool {
			return nodeapi.CounterReached(reader.Node, key, 1)
		})
	})
}
