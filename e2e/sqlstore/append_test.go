package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/base/retry"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/storage/durable"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/sqltest"
	"rescind/internal/testing/storetest"
)

// wantNoGap fails the test unless the rows of each list have consecutive numbers.
func wantNoGap(t *testing.T, d *sqltest.Database) {
	t.Helper()
	const ask = "SELECT cluster FROM rescind_log GROUP BY cluster HAVING MAX(seq) - MIN(seq) + 1 <> COUNT(*)"
	if lists := admin(t, d, ask); lists != "" {
		t.Errorf("the log of %q has a gap", lists)
	}
}

// competeForLog makes each replica log out up to 100 times a second, until stop is called. stop returns the IDs
// whose logouts have succeeded.
func competeForLog(t *testing.T, replicas ...replica) (stop func() []string) {
	ctx, cancel := context.WithCancel(t.Context())
	ids := make([][]string, len(replicas))
	var clients sync.WaitGroup
	for i, r := range replicas {
		clients.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: "app", ID: fmt.Sprint(i, "-", n)}
				row := rescind.Revocation{Key: key, Purpose: nodeapi.ForImport}
				if _, err := r.Revoke(ctx, row, rescind.AckDefault); err == nil {
					ids[i] = append(ids[i], key.ID)
				}
				retry.Pause(ctx, 10*time.Millisecond)
			}
		})
	}
	return func() []string {
		cancel()
		clients.Wait()
		return slices.Concat(ids...)
	}
}

func isAppend(statement string) bool { return strings.Contains(statement, "rescind_log (cluster, seq") }

// distantPool returns a pool with a round trip of 60 ms, and the number of its attempts to append.
func distantPool(t *testing.T, d *sqltest.Database) (*sql.DB, *atomic.Int64) {
	link := must(netfault.NewLink(netfault.Config{To: d.Server.Addr, Delay: 30 * time.Millisecond}))(t)
	t.Cleanup(link.Close)
	far := &sqltest.Database{Server: &sqltest.Server{Kind: sqltest.MariaDB, Addr: link.Addr()}, Name: d.Name}

	inserts := new(atomic.Int64)
	db, _ := split(t, far, d, func(statement string) bool {
		if isAppend(statement) {
			inserts.Add(1)
		}
		return false
	})
	return db, inserts
}

// A row arrives every few milliseconds, so any number that the distant replica could read would be out of date. The
// database has a second busy list, because a lock on the end of one log can reach into the next.
func TestDistantReplicaAppends(t *testing.T) {
	t.Parallel()
	for name, options := range map[string][]string{
		"rows":           {"--binlog-format=ROW"},
		"statements":     {"--binlog-format=STATEMENT"},
		"read committed": {"--binlog-format=ROW", "--transaction-isolation=READ-COMMITTED"},
	} {
		t.Run(name, func(t *testing.T) {
			d, standby := startReplicated(t, options...).newDatabase(t)
			db, inserts := distantPool(t, d)
			near := openTogether(t, d, 3)
			neighbours := openTogether(t, d, 2, func(c *cluster.Config) { c.Cluster = "second" })
			distant := must(tryOpen(t, db))(t)

			stopNear := competeForLog(t, near...)
			stopNeighbours := competeForLog(t, neighbours...)
			// A logout needs one insert. The limit allows for the repeats that a busy machine causes.
			const logouts, maxInserts = 8, 24
			inserts.Store(0)
			var ids []string
			fixtures.Poll(func() bool {
				id := fmt.Sprint("distant-", len(ids))
				if _, err := distant.tryRevoke(t.Context(), id); err == nil {
					ids = append(ids, id)
				}
				return len(ids) == logouts || inserts.Load() > maxInserts
			})
			if len(ids) < logouts || inserts.Load() > maxInserts {
				t.Errorf("%d logouts have taken %d inserts", len(ids), inserts.Load())
			}
			ids = append(ids, stopNear()...)
			stopNeighbours()

			open(t, d).wantRevoked(t, ids...)
			wantNoGap(t, d)
			wantNoDeadlock(t, d)

			rows := "SELECT cluster, seq, id FROM rescind_log ORDER BY cluster, seq"
			awaitReplica(t, d, standby)
			fixtures.Eventually(t, "the standby has the primary's rows", func() bool {
				return admin(t, standby, rows) == admin(t, d, rows)
			})
		})
	}
}

func TestAppendLocksOnlyTheEndOfTheLog(t *testing.T) {
	t.Parallel()
	testAppendBetweenLocks(t, sqltest.New(t, sqltest.MariaDB))
}

// A transaction locks the rows around the log's end: the first row of this list, and that of the next one. A compaction
// locks those rows too.
func testAppendBetweenLocks(t *testing.T, d *sqltest.Database) {
	r := open(t, d)
	r.revoke(t, "earlier")
	admin(t, d, "INSERT INTO rescind_log VALUES ('second', 1, 1, '')")

	// At this level, the transaction locks no gaps.
	locks := must(poolOf(t, d.URL()).BeginTx(t.Context(), &sql.TxOptions{Isolation: sql.LevelReadCommitted}))(t)
	defer locks.Rollback()
	for _, list := range []string{"rescind", "second"} {
		must(locks.Exec("SELECT id FROM rescind_log WHERE cluster = '" + list + "' AND seq = 1 FOR UPDATE"))(t)
	}

	r.revoke(t, "ended")
	wantNoGap(t, d)
}

// appendsToAnEmptyLog returns the usual append, and the one that has inserted a replica's first row. It leaves the log
// empty.
func appendsToAnEmptyLog(t *testing.T, d *sqltest.Database) (usual, first string) {
	other := poolOf(t, d.URL())
	var usualSent, firstSent atomic.Pointer[string]
	db, _ := split(t, d, d, func(statement string) bool {
		if !isAppend(statement) {
			return false
		}
		usualSent.CompareAndSwap(nil, &statement)
		err := other.QueryRow("SELECT seq FROM rescind_log LIMIT 1").Scan(new(int64))
		if errors.Is(err, sql.ErrNoRows) {
			firstSent.Store(&statement)
		}
		return false
	})

	r := must(tryOpen(t, db))(t)
	r.revoke(t, "ended")
	r.Close()
	admin(t, d, "TRUNCATE rescind_log")
	return *usualSent.Load(), *firstSent.Load()
}

func TestFirstAppendLocksNoGap(t *testing.T) {
	t.Parallel()
	testFirstAppend(t, sqltest.New(t, sqltest.MariaDB))
}

// Replicas that start together all find the log empty. If their appends locked its gap, each would wait for the others.
// The test repeats a replica's first append in a transaction, which keeps the locks, and then inserts into that gap.
func testFirstAppend(t *testing.T, d *sqltest.Database) {
	_, first := appendsToAnEmptyLog(t, d)

	locks := must(poolOf(t, d.URL()).BeginTx(t.Context(), nil))(t)
	defer locks.Rollback()
	result := must(locks.Exec(first))(t)
	if rows := must(result.RowsAffected())(t); rows != 1 {
		t.Fatalf("the append has inserted %d rows", rows)
	}
	admin(t, d, "SET innodb_lock_wait_timeout = 1; INSERT INTO rescind_log VALUES ('second', 1, 1, '')")
}

// The usual append locks the gap that empty lists share. If it also inserted there, two lists would deadlock.
func TestUsualAppendLeavesAnEmptyLogAlone(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.MariaDB)
	usual, _ := appendsToAnEmptyLog(t, d)

	result := must(poolOf(t, d.URL()).Exec(usual))(t)
	if rows := must(result.RowsAffected())(t); rows != 0 {
		t.Errorf("the append has inserted %d rows", rows)
	}
}

// The cluster's row refuses one append, as during a restore, and accepts the next statement. A compaction has freed the
// number 1, but no running replica would read a row with that number.
func TestRefusedAppendGoesToTheEndOfTheLog(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.MariaDB)
	other := poolOf(t, d.URL())
	db, proxy := split(t, d, d, nothing)
	log := loadedLog(t, db, "rescind")
	admin(t, d, "UPDATE rescind_log SET seq = seq + 100; UPDATE rescind_clusters SET key_check = REPEAT('x', 16)")

	var isRefused atomic.Bool
	proxy.use(func(statement string) bool {
		if isRefused.Load() {
			if _, err := other.Exec("UPDATE rescind_clusters SET key_check = ?", make([]byte, 16)); err != nil {
				t.Error(err)
			}
		}
		isRefused.Store(isAppend(statement))
		return false
	})
	must(log, commitRecord(t.Context(), log, 1))(t)
	wantNoGap(t, d)
}

// loadedLog returns the log of a list. It sends no statement by itself, so only its commits can notice a fault.
func loadedLog(t *testing.T, db *sql.DB, list string) *sqllog.Log {
	t.Helper()
	p := &place{db: db, cluster: list}
	storetest.Open(t, p)
	return p.last
}

func commitRecord(ctx context.Context, log *sqllog.Log, n uint64) error {
	ctx, cancel := context.WithTimeout(ctx, fixtures.Patience)
	defer cancel()
	return log.Commit(ctx, durable.Batch{Records: []rescind.Record{storetest.Record(n, storetest.Far)}})
}

func wantNoDeadlock(t *testing.T, d *sqltest.Database) {
	t.Helper()
	deadlocks := admin(t, d, "SELECT count FROM information_schema.innodb_metrics WHERE name = 'lock_deadlocks'")
	if deadlocks != "0" {
		t.Errorf("the server reports %q deadlocks:\n%s", deadlocks, admin(t, d, "SHOW ENGINE INNODB STATUS"))
	}
}
