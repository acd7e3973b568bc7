package sqllog

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"rescind"
	"rescind/internal/base/retry"
	"rescind/internal/network/seal"
	"rescind/internal/storage/durable"
	"rescind/internal/storage/sqldb"
	"rescind/internal/testing/sqlmodel"
	"rescind/internal/testing/storetest"
)

// The tests of this package run in virtual time, on the tables of package sqlmodel. They leave out package sqldb, so
// that they can time and spoil each single statement. Package e2e/sqlstore runs the real SQL on real servers.

// world is a database with its replicas.
type world struct {
	t     *testing.T
	began time.Time

	mu sync.Mutex // mu guards Tables, and the fields of each node.
	sqlmodel.Tables
	downUntil time.Time
}

func newWorld(t *testing.T) *world { return &world{t: t, began: time.Now()} }

func (w *world) dump() sqlmodel.Tables {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.Clone()
}

func (w *world) restore(dump sqlmodel.Tables) { w.change(func() { w.Tables = dump.Clone() }) }

func (w *world) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

// logSize returns the log's size as the compaction counts it.
func (w *world) logSize() (bytes int) {
	for _, row := range w.dump().Log {
		bytes += len(row.Data) + rowOverhead
	}
	return bytes
}

// run carries out a statement. The caller holds w.mu.
func (w *world) run(s statement, args []any) (changed int64, rows [][]any, err error) {
	text := s.sql().Postgres
	if s == createTables || s == recreateTables {
		text = postgresTables
	}
	result, err := w.Run(text, slices.Concat([]any{"test"}, args))
	if errors.Is(err, sqlmodel.ErrNoTable) {
		err = sqldb.ErrNoTable
	}
	return result.Changed, result.Rows, err
}

// logBuffer collects a replica's log.
type logBuffer struct {
	mu   sync.Mutex
	text []byte
}

func (b *logBuffer) Write(line []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.text = append(b.text, line...)
	return len(line), nil
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return string(b.text)
}

// node is a replica with its list and its connection to the database.
type node struct {
	logged logBuffer

	*Log
	world   *world
	stop    func()        // stop aborts all work.
	leave   func()        // leave stops the replica cleanly, as package cluster does.
	hasRead chan struct{} // Each attempt to read the log sends a signal.

	set   storetest.Set
	ahead time.Duration // The expiry clock is this far ahead.

	// onNews takes the merged records that a node would pass on to followers. It is called with the world locked.
	onNews func([]rescind.Record)

	blocksRenewals bool // Each renewal times out, as behind a lock.
	followsLate    bool // Follow begins only when the replica leaves.

	skipped  atomic.Int64 // The steady clock has jumped this far, as it does over a freeze.
	wallLead atomic.Int64 // The wall clock is this far ahead.

	latency      time.Duration
	claimLatency time.Duration       // The next statement that stores a claim has this latency, unless it is 0.
	failure      error               // Every statement fails with this error.
	lose         statement           // The next such statement is carried out, but its answer is lost.
	thaw         chan struct{}       // Answers wait until this channel is closed, unless it is nil.
	statements   int                 // This many statements have begun.
	rowsRead     int                 // The queries have returned this many rows.
	underWay     int                 // This many statements have not ended.
	after        func(ran statement) // This function is called with the world locked, unless it is nil.
}

// answerGrace is how long package sqldb lets a statement outlive its context.
const answerGrace = time.Second

// blockedFor is how long package sqldb waits for a statement that is blocked again and again.
const blockedFor = 8 * time.Second

var errDown = errors.New("the database is down")

func (n *node) run(ctx context.Context, s statement, args []any) (changed int64, rows [][]any, err error) {
	if ctx.Err() != nil {
		return 0, nil, sqldb.ErrNoAnswer
	}
	var wait time.Duration
	var thaw chan struct{}
	n.world.change(func() {
		n.statements++
		n.underWay++
		if n.underWay > 2 {
			n.world.t.Errorf("%d statements are under way", n.underWay)
		}

		wait = n.latency
		thaw = n.thaw
		err = n.failure
		if time.Now().Before(n.world.downUntil) {
			err = errDown
		} else if (s == registerPeer || s == renewPeer) && n.blocksRenewals {
			wait = blockedFor
			err = errDown
		} else if err == nil {
			changed, rows, err = n.world.run(s, args)
			n.rowsRead += len(rows)
		}
		if (s == insertClaims || s == raiseClaims) && changed > 0 && n.claimLatency > 0 {
			wait = n.claimLatency
			n.claimLatency = 0
		}
		if s == n.lose && s != createTables {
			n.lose = createTables
			err = errDown
		}
		if n.after != nil {
			n.after(s)
		}
	})
	defer n.world.change(func() { n.underWay-- })

	// As in the real pool, a statement that has been sent outlives its context.
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stop := context.AfterFunc(ctx, func() {
		retry.Pause(running, answerGrace)
		cancel()
	})
	defer stop()
	ctx = running
	if thaw != nil {
		select {
		case <-thaw:
		case <-ctx.Done():
		}
	}
	select {
	case <-time.After(wait):
		return changed, rows, err
	case <-ctx.Done():
		return 0, nil, sqldb.ErrNoAnswer
	}
}

func (n *node) exec(ctx context.Context, s statement, args ...any) (int64, error) {
	changed, _, err := n.run(ctx, s, args)
	return changed, err
}

func (n *node) query(ctx context.Context, s statement, args, columns []any, each func() error) (int, error) {
	_, rows, err := n.run(ctx, s, args)
	for i := 0; i < len(rows) && err == nil; i++ {
		for k, column := range columns {
			reflect.ValueOf(column).Elem().Set(reflect.ValueOf(rows[i][k]))
		}
		if each != nil {
			err = each()
		}
	}
	return len(rows), err
}

func (*node) listsElsewhere(context.Context) []string                         { return nil }
func (*node) Server(context.Context) (*sqldb.Server, error)                   { return new(sqldb.Server), nil }
func (*node) Using(_ context.Context, _ sqldb.Tables, use func() error) error { return use() }
func (*node) RepairAccess(context.Context) (sqldb.Repair, error) {
	return sqldb.Repair{}, nil
}
func (*node) CheckVisible(context.Context, ...sqldb.Tables) error                     { return nil }
func (*node) UnsafeSetting(context.Context) (string, error)                           { return "", nil }
func (*node) Lag() error                                                              { return nil }
func (*node) publications(context.Context) string                                     { return "" }
func (*node) checkSubscriber(context.Context, *publisherSighting, *slog.Logger) error { return nil }
func (*node) KeepConnection(*slog.Logger)                                             {}
func (*node) Release()                                                                {}
func (*node) ExplainDelay() error                                                     { return sqldb.ErrNoAnswer }

func (n *node) Merge(records []rescind.Record, isCopy bool) {
	n.world.change(func() {
		if !isCopy && n.onNews != nil {
			n.onNews(records)
		}
		for _, r := range records {
			n.set.Join(r)
		}
	})
}

// All yields the records in one order at every node, as the real set does.
func (n *node) All() iter.Seq[rescind.Record] {
	n.world.mu.Lock()
	defer n.world.mu.Unlock()
	return slices.Values(slices.SortedFunc(maps.Values(n.set), func(a, b rescind.Record) int {
		return int(a.Digest.Hi) - int(b.Digest.Hi)
	}))
}

func (n *node) Len() (size int) {
	n.world.change(func() { size = len(n.set) })
	return size
}

func (n *node) Clock() (c durable.Clock, _ bool) {
	n.world.change(func() { c.ExpiryTime = rescind.MillisOf(time.Now().Add(n.ahead)) })
	return c, true
}

// tryStart starts a replica that has the first keys of the cluster, and encrypts with the last of them.
func (w *world) tryStart(keys int, beforeLoad ...func(*node)) (*node, error) {
	n := &node{world: w, set: storetest.Set{}, latency: time.Millisecond, hasRead: make(chan struct{}, 1)}
	cfg := Config{
		Current: keys - 1,
		Address: func() string { return "10.0.0.1:7946" },
		Logger:  slog.New(slog.NewTextHandler(&n.logged, nil)),
		Now:     func() time.Time { return time.Now().Add(time.Duration(n.wallLead.Load())) },
		Steady:  func() time.Duration { return time.Hour + time.Since(w.began) + time.Duration(n.skipped.Load()) },
	}
	for i := range keys {
		sealer, _ := seal.NewSealer([32]byte{byte(i)}, "test")
		cfg.Keys = append(cfg.Keys, sealer)
	}
	n.Log = open(cfg, n)
	for _, prepare := range beforeLoad {
		prepare(n)
	}
	var following sync.WaitGroup
	running, stopRunning := context.WithCancel(context.Background())
	n.stop = func() {
		n.Close()
		stopRunning()
		following.Wait()
	}
	n.leave = func() {
		stopRunning()
		following.Wait()
		n.Close()
	}
	w.t.Cleanup(n.stop)
	err := n.Load(w.t.Context(), rescind.MillisOf(time.Now()), n.set.Join)
	if err == nil && !n.IsUsed() { // This row stands for the creation record that a member writes.
		err = n.append(w.t.Context(), entry{kind: kindRecords})
	}
	if err == nil {
		following.Go(func() {
			if n.followsLate {
				<-running.Done()
			}
			n.Follow(running, n, func() { signal(n.hasRead) })
		})
	}
	return n, err
}

func (w *world) start() *node {
	w.t.Helper()
	n, err := w.tryStart(1)
	if err != nil {
		w.t.Fatal(err)
	}
	return n
}

// skip freezes n for d, at this very point of whatever it is doing. Only its steady clock shows that.
func (n *node) skip(d time.Duration) { n.skipped.Add(int64(d)) }

// freeze holds back the answers to n until the result is called.
func (n *node) freeze() (thaw func()) {
	frozen := make(chan struct{})
	n.world.change(func() { n.thaw = frozen })
	return func() {
		n.world.change(func() { n.thaw = nil })
		close(frozen)
	}
}

// records returns count records that never expire, beginning with number first.
func records(first, count int) (all []rescind.Record) {
	for i := range count {
		all = append(all, storetest.Record(uint64(first+i), storetest.Far))
	}
	return all
}

func (n *node) commit(all []rescind.Record) []rescind.Record {
	n.Merge(all, true)
	if err := n.Commit(n.world.t.Context(), durable.Batch{Records: all}); err != nil {
		n.world.t.Error(err)
	}
	return all
}

func (n *node) wantAll(want []rescind.Record) {
	n.world.t.Helper()
	n.world.mu.Lock()
	defer n.world.mu.Unlock()
	for _, r := range want {
		if held := n.set[r.Digest]; held.Digest != r.Digest || held.Join(r) != held {
			n.world.t.Fatalf("the replica holds %v in place of %v", held, r)
		}
	}
}

// wantStored checks what a replica would load if all running ones stopped now.
func (w *world) wantStored(want []rescind.Record) {
	w.t.Helper()
	alone := &world{t: w.t, began: w.began, Tables: w.dump()}
	n := alone.start()
	n.wantAll(want)
	n.stop()
}
