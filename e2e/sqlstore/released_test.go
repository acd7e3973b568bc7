package sqlstore

import (
	"errors"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/guard"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/recorded"
	"rescind/internal/testing/sqltest"
	"rescind/token"
)

// These tests restore the dumps of the tables that each release has written; .ci/recorder/database.go describes them.
// The replicas use a real server, and run on a virtual clock that starts a minute after the recording.

// releasedTables is a database that has been restored from a release's dump.
type releasedTables struct {
	*recorded.Recording
	database *sqltest.Database
	store    string // This is the store's name in the recording.

	facts struct {
		Key      []byte   // This is the content of cluster.key after the rotation.
		Ended    []string // These values of jti were logged out under the rotated key.
		Versions []string // These are the versions of receipts from each process run.
	}
}

func eachReleasedDump(t *testing.T, test func(*testing.T, *releasedTables)) {
	recorded.Each(t, func(t *testing.T, r *recorded.Recording) {
		if !r.HasDatabase {
			return
		}
		for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
			t.Run(string(kind), func(t *testing.T) {
				t.Parallel()
				tables := &releasedTables{database: sqltest.New(t, kind), store: string(kind)}
				admin(t, tables.database, string(r.Read(t, "database/"+tables.store+".sql")))
				r.Decode(t, "database/"+tables.store+".json", &tables.facts)
				r.InBubble(t, func(t *testing.T, r *recorded.Recording) {
					tables.Recording = r
					test(t, tables)
				})
			})
		}
	})
}

// open starts a replica with the recorded settings, and so without store.empty-until.
func (r *releasedTables) open(t *testing.T) replica {
	t.Helper()
	return r.openWith(t, time.Time{})
}

func (r *releasedTables) openWith(t *testing.T, emptyUntil time.Time) replica {
	t.Helper()
	return open(t, r.database, func(c *cluster.Config) {
		c.Key = r.facts.Key
		c.MaxLifetime = recorded.Lifetime
		c.EmptyUntil = emptyUntil
	})
}

func TestReleasedTablesOpenWhole(t *testing.T) {
	eachReleasedDump(t, func(t *testing.T, r *releasedTables) {
		// The second start reads what the first one has made of the tables.
		for _, name := range []string{"first start", "second start"} {
			n := r.open(t)
			if s := n.Status(); s.Store.Strangers != 0 || s.Store.Losses != 0 {
				t.Errorf("%s: the replica has not read every row: %+v", name, s.Store)
			}
			r.WantList(t, name, n, rescind.Valid)
			r.WantSuspensions(t, name, n)
			r.WantGuardRecords(t, name, n.Node, r.GuardTokens(t, r.store))
			r.WantSessionCounters(t, name, n.Node, r.Sessions(t, r.store))
			for _, id := range r.facts.Ended {
				if v := n.Check(r.Dated(rescind.Token{Issuer: recorded.Issuer, ID: id})); v != rescind.Revoked {
					t.Errorf("%s: the token that was %s is %v", name, id, v)
				}
			}
			for i, version := range r.facts.Versions {
				if err := n.WaitFor(t.Context(), version); err != nil {
					t.Errorf("%s: the wait for version %d returns %v", name, i, err)
				}
			}
			must(n, n.Close())(t)
		}
	})
}

// Without the log, only the claims know which tokens have been consumed.
func TestReleasedClaimsAloneRefuseASecondUse(t *testing.T) {
	eachReleasedDump(t, func(t *testing.T, r *releasedTables) {
		admin(t, r.database, "DELETE FROM rescind_log; DROP TABLE IF EXISTS rescind_settings")
		n := r.openWith(t, fixtures.EmptyUntil())
		for i := range recorded.StrictUses {
			if err := r.Consume(t, n, recorded.StrictID(i), rescind.Strict); !errors.Is(err, rescind.ErrConsumed) {
				t.Errorf("a second use of token %d returns %v", i, err)
			}
		}
		for _, want := range []error{nil, rescind.ErrConsumed} {
			if err := r.Consume(t, n, "new", rescind.Strict); !errors.Is(err, want) {
				t.Errorf("the use of a new token returns %v, want %v", err, want)
			}
		}

		claim := func(value rescind.Counter) error { return n.Consume(t.Context(), r.CounterAt(value), rescind.Strict) }
		if err := claim(recorded.Counter); !errors.Is(err, rescind.ErrConsumed) {
			t.Errorf("a second claim of the counter's value returns %v", err)
		}
		if err := claim(recorded.Counter + 1); err != nil {
			t.Errorf("the claim of the counter's next value returns %v", err)
		}

		v := r.Verifier(t, n.Node)
		admit := func(*token.Verified) error { return nil }
		for i, claims := range r.GuardTokens(t, r.store).OwnUsed {
			err := v.VerifiedByApp(guard.DefaultIssuer, claims).Consume(t.Context(), n.Node, rescind.Strict, admit)
			if !recorded.IsRefusal(err, token.ErrConsumed, claims) {
				t.Errorf("a second use of link %d returns %v", i, err)
			}
		}
	})
}

func TestReleasedSessionsGoOn(t *testing.T) {
	eachReleasedDump(t, func(t *testing.T, r *releasedTables) {
		n := r.open(t)
		recorded.WantRetired(t, n.Node, r.GuardTokens(t, r.store))
		recorded.WantSessionsToGoOn(t, n.Node, r.Sessions(t, r.store))
	})
}
