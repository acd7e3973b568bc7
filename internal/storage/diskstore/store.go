package diskstore

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"rescind/internal/base/telemetry"
)

// Errors that callers can tell apart with errors.Is.
var (
	// ErrLocked means that another process, or another Store in this process, has the data directory open.
	ErrLocked = errors.New("the data directory is in use by another process")

	// ErrCorrupt means that the data on disk is damaged. To recover, start the node with an empty data directory: it gets
	// a new identity and loads the revocations from its peers.
	ErrCorrupt = errors.New("the data directory is damaged")
)

// Options configures Open.
type Options struct {
	// KeyCheck is a fingerprint of the cluster's key and name, on which all digests depend. Open compares it with the
	// stored fingerprint. The zero value has no special meaning.
	KeyCheck [16]byte

	// LegacyKeyCheck is the fingerprint that release 0.1 stored for the same cluster. Open
	// converts a directory that has it. Zero means that there is none.
	LegacyKeyCheck [16]byte

	// Logger receives what an operator should know. nil means slog.Default().
	Logger *slog.Logger

	// Now is the wall clock that epochs are taken from. nil means time.Now.
	Now func() time.Time

	// MemTable is the size in bytes of the buffer in which Pebble collects writes before it flushes them to a table file.
	// Pebble normally holds up to two such buffers, and up to sixteen if the disk is too slow. 0 means 16 MiB.
	MemTable uint64

	// FS is the file system of the data directory. nil means the operating system's, with a warning for each operation
	// that takes longer than five seconds.
	FS vfs.FS
}

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.MemTable == 0 {
		o.MemTable = 16 << 20
	}
	return o
}

// Store is an open data directory. Its methods are safe for concurrent use.
type Store struct {
	dir      string
	fs       vfs.FS
	log      *slog.Logger
	identity Identity
	meta     storedMeta
	failStop *failStopFS
	counters counters
	space    atomic.Pointer[vfs.DiskUsage] // the file system's usage; nil if unknown

	compactions compactions
	copies      counterCopies

	// Every call that uses db holds mu for reading. Close locks mu for writing, and so waits for those calls.
	mu     sync.RWMutex
	db     *pebble.DB // nil once closed
	lock   *pebble.Lock
	health io.Closer // stops the monitor that detects slow disk operations

	descriptorLog telemetry.LogLimiter // limits the warnings about too many open files

	// unwell is closed when Pebble fails to write a table in the background. From then on, a flush may never finish.
	unwell     chan struct{}
	unwellOnce sync.Once
}

// counters holds the counters for Stats, except those that failStopFS maintains.
type counters struct{ commits, slow, background atomic.Uint64 }

// Open opens the data directory dir and durably starts a new epoch. If dir does not exist, Open creates it with access
// for the current user only. Open fails with ErrLocked, ErrOtherCluster, ErrSuperseded, ErrFormat, ErrCorrupt or a file
// system error. After a failure, the directory is unlocked and its records are unchanged.
func Open(dir string, opt Options) (_ *Store, err error) {
	opt = opt.withDefaults()
	defer func() {
		if err != nil {
			err = fmt.Errorf("open the data directory %s: %w", dir, err)
		}
	}()
	s := &Store{log: opt.Logger, unwell: make(chan struct{}), descriptorLog: telemetry.LogLimiter{Period: time.Second}}
	fs := opt.FS
	if fs == nil {
		fs, s.health = vfs.WithDiskHealthChecks(vfs.Default, slowAfter, nil, s.diskSlow)
		if dir, err = canonical(dir); err != nil {
			return nil, errors.Join(err, s.release())
		}
	}
	s.dir, s.fs = dir, fs
	if err := s.open(fs, opt); err != nil {
		return nil, errors.Join(err, s.release())
	}
	s.measureSpace()
	return s, nil
}

func (s *Store) open(fs vfs.FS, opt Options) (err error) {
	if s.lock, err = lockDir(fs, s.dir); err != nil {
		return err
	}
	if err := refuseSuperseded(fs, s.dir); err != nil {
		return err
	}
	if err := inspect(fs, s.dir); err != nil {
		return err
	}
	s.failStop = newFailStopFS(fs, s.dir, func(cause error) {
		// Log only the error's text, because Pebble's errors would print a stack trace.
		s.log.Error("store: a write failed; no more revocations are accepted until a restart", "error", cause.Error())
	})
	s.failStop.onDescriptorWait = func(cause error) {
		s.descriptorLog.Do(time.Now(), "", func(muted int) {
			s.log.Warn("store: the process has too many files open; the store waits for some to be closed",
				"error", cause.Error(), "muted", muted)
		})
	}
	if s.db, err = s.openPebble(opt.MemTable); err != nil {
		return err
	}
	s.failStop.opened.Store(true)
	if err := s.failStop.err(); err != nil {
		return err // a write failed during Open, and failStopFS hid the failure from Pebble
	}
	return s.begin(opt)
}

// Identity returns the data directory's identity and the epoch that Open started.
func (s *Store) Identity() Identity { return s.identity }

// Close waits for calls in progress, flushes the write-ahead log into tables, and unlocks the data directory. Committed
// batches are durable even if Close is never called. A second call returns nil.
func (s *Store) Close() error {
	s.failStop.closing() // before the lock: a commit may hold it while it waits for a descriptor
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.db == nil {
		return nil
	}
	// Flush, because damage is easier to detect in a table: every block has a checksum, which Load verifies. At the end of
	// a log, a flipped bit is harder to distinguish from a torn write.
	flushed := s.flush()
	return errors.Join(s.failStop.err(), flushed, s.release())
}

// flush writes what is only in the log into tables, if that is possible.
func (s *Store) flush() error {
	return guard(func() error {
		flushed, err := s.db.AsyncFlush()
		if err != nil {
			return fmt.Errorf("write tables: %w", err)
		}
		select {
		case <-flushed:
		case <-s.unwell: // all that was committed stays in the log
		}
		return nil
	})
}

// release closes every resource that Open has acquired.
func (s *Store) release() error {
	var errs []error
	if s.db != nil {
		s.failStop.release()
		closed := guard(s.db.Close)
		if s.failStop.err() == nil { // after a failure, Pebble's error is only a result of the suppressed writes
			errs = append(errs, closed)
		}
		s.db = nil
	}
	if s.lock != nil {
		errs = append(errs, s.lock.Close())
	}
	if s.health != nil {
		errs = append(errs, s.health.Close())
	}
	return errors.Join(errs...)
}
