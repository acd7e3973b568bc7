package sqlstore

import (
	"database/sql"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"rescind/internal/storage/sqldb"
	"rescind/internal/testing/sqltest"
	"rescind/internal/testing/storetest"
)

var listsRounds = flag.Int("lists.rounds", 2, "how often TestAppendsOfSeveralListsDoNotDeadlock empties the log")

// The lists are neighbours in one index, so a lock on the end of one log reaches into the next. In each round, they
// begin empty together, and are compacted while replicas of this release and of release 0.12 append. The list between
// them stays empty.
func TestAppendsOfSeveralListsDoNotDeadlock(t *testing.T) {
	t.Parallel()
	d := ownDatabase(t, sqltest.MariaDB)
	for _, list := range []string{"a", "b", "c", "d"} {
		loadedLog(t, poolOf(t, d.URL()), list).Close()
	}

	for _, level := range []string{"REPEATABLE READ", "READ COMMITTED", "SERIALIZABLE"} {
		admin(t, d, "SET GLOBAL TRANSACTION ISOLATION LEVEL "+level)
		for round := range *listsRounds {
			t.Run(fmt.Sprint(level, " ", round), func(t *testing.T) {
				admin(t, d, "TRUNCATE rescind_log")
				db := sized(t, poolOf(t, d.URL()), 16)
				var lists sync.WaitGroup
				for _, list := range []string{"a", "c", "d"} {
					lists.Go(func() { t.Run(list, func(t *testing.T) { fillAndCompact(t, db, list) }) })
				}
				empty := olderReplica{pool: sqldb.New(db), list: "b", data: []byte("data")}
				stop := repeat(t, func() error { return empty.appendInTurn(t) })
				lists.Wait()
				stop()

				wantNoGap(t, d)
				wantNoDeadlock(t, d)
			})
		}
	}
}

// fillAndCompact starts some replicas of a list at once, and expects a later one to find all their records.
func fillAndCompact(t *testing.T, db *sql.DB, list string) {
	const writers, commits = 2, 15
	older := olderReplica{pool: sqldb.New(db), list: list}
	stopOlder := repeat(t, func() error { return older.repeatRow(t) })

	var running sync.WaitGroup
	for writer := range uint64(writers) {
		s := (&place{db: db, cluster: list}).Open(t).(store)
		running.Go(func() {
			_, err := s.Load(t.Context(), 0, storetest.Set{}.Join)
			for i := uint64(0); i < commits && err == nil; i++ {
				err = commitRecord(t.Context(), s.Log, writer*commits+i)
				if isCompactionDue := writer == 0 && i%5 == 4; isCompactionDue && err == nil {
					err = s.Drop(t.Context(), 0)
				}
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	running.Wait()
	stopOlder()

	if _, found := storetest.Open(t, &place{db: db, cluster: list}); len(found) != writers*commits {
		t.Errorf("the list has %d records, want %d", len(found), writers*commits)
	}
}

// repeat calls work again and again, until stop is called. A conflict or a busy machine may fail a call.
func repeat(t *testing.T, work func() error) (stop func()) {
	stopped := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		for {
			select {
			case <-stopped:
				return
			default:
			}
			err := work()
			if err != nil && !errors.Is(err, sqldb.ErrConflict) && !errors.Is(err, sqldb.ErrNoAnswer) {
				t.Error(err)
				return
			}
		}
	})
	return func() {
		close(stopped)
		running.Wait()
	}
}

// olderReplica sends the statements with which release 0.12 appends to a log that has rows.
type olderReplica struct {
	pool *sqldb.Pool
	list string
	data []byte
}

// repeatRow appends the data of the list's first row again, once that exists. Such a row says only that a replica has
// started.
func (o *olderReplica) repeatRow(t *testing.T) error {
	if o.data == nil {
		readFirst := sqldb.SQL{MySQL: `SELECT data FROM rescind_log WHERE cluster = $1 AND seq = 1`}
		_, err := o.pool.Query(t.Context(), readFirst, []any{o.list}, []any{&o.data}, nil)
		return err
	}

	readLast := sqldb.SQL{MySQL: `SELECT MAX(seq) FROM rescind_log WHERE cluster = $1`}
	var last int64
	if _, err := o.pool.Query(t.Context(), readLast, []any{o.list}, []any{&last}, nil); err != nil {
		return err
	}

	insert := sqldb.SQL{MySQL: `INSERT INTO rescind_log (cluster, seq, id, data) SELECT $1, $5 + 1, $2, $3
		FROM rescind_clusters AS own JOIN rescind_log AS previous ON previous.cluster = $1 AND previous.seq = $5
		WHERE own.cluster = $1 AND own.key_check = $4 AND @@autocommit = 1`}
	_, err := o.pool.Exec(t.Context(), insert, o.list, rand.Int64(), o.data, make([]byte, 16), last)
	if errors.Is(err, sqldb.ErrConflict) {
		return o.appendInTurn(t)
	}
	return err
}

func (o *olderReplica) appendInTurn(t *testing.T) error {
	insert := sqldb.SQL{MySQL: `INSERT INTO rescind_log (cluster, seq, id, data)
		SELECT $1, (SELECT MAX(seq) + 1 FROM rescind_log WHERE cluster = own.cluster) AS next_seq, $2, $3
		FROM rescind_clusters AS own WHERE own.cluster = $1 AND own.key_check = $4 AND @@autocommit = 1
		HAVING next_seq IS NOT NULL FOR UPDATE`}
	_, err := o.pool.Exec(t.Context(), insert, o.list, rand.Int64(), o.data, make([]byte, 16))
	return err
}
