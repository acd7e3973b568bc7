package sqllog

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"iter"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/internal/base/retry"
	"rescind/internal/base/telemetry"
	"rescind/internal/protocol/identity"
	"rescind/internal/storage/durable"
	"rescind/internal/storage/sqldb"
)

// Config describes a replica and its database. All fields but Setup, HasNoTransport and EmptyWait are required.
type Config struct {
	DB      *sql.DB
	Cluster string
	Setup

	KeyCheck [16]byte         // KeyCheck is the fingerprint of the key of the digests.
	Keys     []durable.Sealer // Keys holds every key that the cluster has had, oldest first. All of them decrypt.
	Current  int              // Keys[Current] encrypts.

	Address func() string        // Address returns the replica's gossip address, or "".
	Now     func() time.Time     // Now reads the wall clock.
	Steady  func() time.Duration // Steady reads a monotonic clock that keeps running while the machine is suspended.
	Logger  *slog.Logger

	HasNoTransport bool // The replica has neither gossip nor NATS.

	// EmptyWait is how long Load waits for running replicas to write lost rows back. 0 means 3 s.
	EmptyWait time.Duration
}

const defaultEmptyWait = 3 * time.Second

// List is the replica's list in memory.
type List interface {
	// Merge adds the records of a row. isCopy is true if the row repeats what earlier rows held.
	Merge(records []rescind.Record, isCopy bool)

	// All yields every record that is in the list throughout the call.
	All() iter.Seq[rescind.Record]
	Len() int

	// Clock returns the clock by which records expire. It returns false while that clock is not trusted.
	Clock() (_ durable.Clock, isTrusted bool)
}

// Log is one replica's handle on the tables. Its methods are safe for concurrent use, except that Load must return
// before Follow is called.
type Log struct {
	*Registry

	cfg      Config
	db       database
	identity durable.Identity

	// A goroutine holds one of these two lanes for each statement. The lane reading also guards the field reader.
	reading, writing lane
	reader           reader

	own         atomic.Uint64 // The log holds this many of the records that this replica has accepted.
	outage      outage
	cluster     atomic.Pointer[clusterRow] // The pointer is nil until Load has read the row.
	mismatch    atomic.Pointer[error]      // The pointer is nil unless that row now has another key or format.
	missesTable atomic.Bool                // A statement has found one of LogTables missing, or the cluster's row.

	progress  atomic.Pointer[progress] // The pointer is never nil.
	failure   atomic.Pointer[failure]  // The pointer is nil while the latest read is complete.
	freshness readFreshness
	followers followers
	settings  ownSettings
	recovery  recovery
	unlogged  unlogged
	wake      chan struct{} // A signal makes the maintenance run at once.
	claims    chan *claim

	closed  context.Context
	close   context.CancelCauseFunc
	closing sync.Once

	counters struct{ commits, skipped atomic.Uint64 }
	appends  *telemetry.Histogram
}

// Open returns a Log without using the database. The caller must close the Log.
func Open(cfg Config) *Log {
	db := newPool(cfg.DB, cfg.Cluster)
	db.KeepValuesOf(cfg.Opening)
	return open(cfg, db)
}

func open(cfg Config, db database) *Log {
	cfg.EmptyWait = cmp.Or(cfg.EmptyWait, defaultEmptyWait)
	if cfg.IsFounder {
		cfg.EmptyWait = time.Millisecond
	}

	key := identity.New()
	l := &Log{
		cfg:      cfg,
		identity: durable.Identity{Origin: key.Origin(), Key: key, Epoch: epoch},
		reading:  make(lane, 1),
		writing:  make(lane, 1),
		wake:     make(chan struct{}, 1),
		unlogged: unlogged{added: make(chan struct{}, 1)},
		claims:   make(chan *claim),
		settings: ownSettings{recording: make(lane, 1)},
		appends:  telemetry.NewHistogram(durable.SyncBounds),
	}
	l.db = tableGuard{database: db, log: l}
	l.closed, l.close = context.WithCancelCause(context.Background())
	l.outage.changed = make(chan struct{})
	l.progress.Store(&progress{})
	l.freshness.init(cfg, db.ExplainDelay, l.followers.noteLate)
	l.Registry = newRegistry(&l.cfg, l.db, l.writing, l.identity.Origin)
	l.recovery.init()
	return l
}

// epoch is the epoch of every replica, because each start has a new origin.
const epoch = 1

// Identity returns this replica's identity, which is new in every process run.
func (l *Log) Identity() durable.Identity { return l.identity }

// Follow reads the log into list, maintains the tables and decides claims, until ctx ends. It calls progressed after
// each attempt to read. Before it returns, it tries to store the records that the list holds and the log lacks, unless
// the Log is closed or is a visitor's.
func (l *Log) Follow(ctx context.Context, list List, progressed func()) {
	ctx, cancel := l.whileOpen(ctx)
	defer cancel()

	// This step ignores ctx. Even if ctx has ended, Follow must go on, to store the records that the log lacks.
	err := l.reading.do(l.closed, func() error {
		l.reader.merge = list.Merge
		l.reader.isFollowing = true
		return nil
	})
	if err != nil {
		return
	}

	var workers sync.WaitGroup
	defer workers.Wait()
	if !l.cfg.IsVisitor {
		workers.Go(func() { l.maintain(ctx, list) })
		workers.Go(func() { l.keepAdopting(ctx, list) })
	}
	workers.Go(func() { l.decideClaims(ctx) })
	workers.Go(func() { l.Registry.keepRenewing(ctx, l.announce) })
	l.keepReading(ctx, progressed)
}

// keepReading reads the log whenever that is due or wanted, and the registrations when they are wanted, until ctx ends.
func (l *Log) keepReading(ctx context.Context, progressed func()) {
	pauses := retry.Backoff(readEvery, maxPause)
	due := time.NewTimer(0)
	defer due.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-l.Registry.wanted:
			// After an error, logouts wait for FreshFor.
			_ = l.reading.do(ctx, func() error { return l.Registry.readAllPeers(ctx) })
			continue
		case <-l.Registry.lookups.wanted:
			// After an error, the lookups stay pending.
			_ = l.reading.do(ctx, func() error { return l.Registry.lookUpPeers(ctx) })
			continue
		case <-l.freshness.wanted:
		case <-due.C:
		}

		began := l.cfg.Steady()
		err := l.poll(ctx)
		switch {
		case err == nil:
			pauses.Reset()
			due.Reset(began + readEvery - l.cfg.Steady())
		case l.mustBackOff(err):
			due.Reset(pauses.NextBackOff())
		default:
			due.Reset(readEvery)
		}
		progressed()
	}
}

// mustBackOff reports whether the pauses between failing reads must grow. Otherwise a replica notices the end of an
// outage before another replica's first logout returns. But each attempt may open a connection, which burdens a
// database if the attempts go on for long, or come from a large fleet.
func (l *Log) mustBackOff(cause error) bool {
	f := l.failure.Load()
	isLong := f != nil && l.cfg.Steady()-f.since >= briefOutage
	return isLong || l.IsLarge() || NeedsOperator(cause)
}

// briefOutage covers a restart of the database, or a switchover.
const briefOutage = 10 * time.Second

// maxPause is the longest pause before a retry. A starting replica relies on it being well below Config.EmptyWait.
const maxPause = time.Second

// Close aborts the calls in progress, deletes this replica's registration, returns its connection to the pool, and ends
// its logins. It may be called more than once.
func (l *Log) Close() error {
	l.closing.Do(func() {
		l.close(durable.ErrClosed)
		l.freshness.close()
		if l.cluster.Load() != nil && !l.cfg.IsVisitor {
			l.Registry.unregister()
		}
		l.db.Release()
	})
	return nil
}

// whileOpen returns a context that also ends when the Log is closed.
func (l *Log) whileOpen(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(l.closed, func() { cancel(durable.ErrClosed) })
	if l.closed.Err() != nil {
		cancel(durable.ErrClosed)
	}
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

// Stats returns the counters since Open. Stats.Syncs measures each append, including its conflicts.
func (l *Log) Stats() durable.Stats {
	_, err := l.Trouble()
	losses, rewritten := l.recovery.counts()
	return durable.Stats{
		Commits:     l.counters.commits.Load(),
		Syncs:       l.appends.Snapshot(),
		Skipped:     l.counters.skipped.Load(),
		Losses:      losses,
		Rewritten:   rewritten,
		SharedBytes: uint64(l.progress.Load().bytes),
		Failed:      err,
	}
}

// lane lets one goroutine at a time use the database, in the order of arrival.
//
// While an SQL statement runs, hold a lane instead of a mutex. The clock of testing/synctest stops while a goroutine
// waits for a mutex, so the holder's statement would never end.
type lane chan struct{}

// do calls f while it holds the lane.
func (l lane) do(ctx context.Context, f func() error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	select {
	case l <- struct{}{}:
		defer func() { <-l }()
		return f()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// doIfFree is like do, but returns at once without calling f if the lane is taken.
func (l lane) doIfFree(f func()) {
	select {
	case l <- struct{}{}:
		defer func() { <-l }()
		f()
	default:
	}
}

// write runs a statement while it holds the lane. A conflict changes no row, and is no error.
func (l lane) write(ctx context.Context, db database, s statement, args ...any) (changed int64, err error) {
	err = l.do(ctx, func() (err error) {
		changed, err = db.exec(ctx, s, args...)
		return err
	})
	if errors.Is(err, sqldb.ErrConflict) {
		return 0, nil
	}
	return changed, err
}

func (l *Log) write(ctx context.Context, s statement, args ...any) (changed int64, err error) {
	return l.writing.write(ctx, l.db, s, args...)
}

// lookUp runs a query for one row on the lane for writing, and reports whether the row exists.
func (l *Log) lookUp(ctx context.Context, s statement, args []any, columns ...any) (exists bool, err error) {
	err = l.writing.do(ctx, func() error {
		rows, err := l.db.query(ctx, s, args, columns, nil)
		exists = rows > 0
		return err
	})
	return exists, err
}

// signal wakes the receiver of ch, which has a capacity of 1. It never blocks.
func signal(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
