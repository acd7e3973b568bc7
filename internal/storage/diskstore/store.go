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

	"rescind/internal/telemetry"
)

// Errors that callers can tell apart with errors.Is.
var (
	// ErrLocked: another process, or another Store of this one, uses the folder.
	ErrLocked = errors.New("the data directory is in use by another process")

	// ErrOtherCluster: the folder was written under another cluster name or key,
	// whose digests mean nothing here.
	ErrOtherCluster = errors.New("the stored revocations belong to another cluster name or cluster key; " +
		"start the node with the name and the key that they were stored under")

	// ErrFormat: the data was written by a version that this one can't read.
	ErrFormat = errors.New("the data was written by another version of the software; keep it, and run that version")

	// ErrCorrupt: what is on disk is not what was written. An empty folder is
	// the way on: the node gets a new identity and its peers' revocations.
	ErrCorrupt = errors.New("the data directory is damaged")

	// ErrFailed: a write failed; nothing more is accepted until a restart.
	ErrFailed = errors.New("the store has failed")

	// ErrClosed: the store was used after Close.
	ErrClosed = errors.New("the store is closed")
)

// Options configures Open.
type Options struct {
	// KeyCheck is a fingerprint of the cluster's key and name, under which
	// digests are made. Zero is a fingerprint like any other.
	KeyCheck [16]byte

	// LegacyKeyCheck is the fingerprint that the first release stored for the same cluster. Open
	// converts a directory that has it. Zero means that there is none.
	LegacyKeyCheck [16]byte

	// Logger receives what an operator should know. nil means slog.Default().
	Logger *slog.Logger

	// Now is the wall clock that epochs are taken from. nil means time.Now.
	Now func() time.Time

	// MemTable is how many bytes are gathered in memory before a table is
	// written. Up to twice as much is used, and up to sixteen times when the
	// disk can't follow. 0 means 16 MiB.
	MemTable uint64

	// FS holds the folder. nil means the operating system's file system, watched
	// for operations that take longer than five seconds.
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

// Store is an open data folder. Its methods are safe for concurrent use.
type Store struct {
	dir      string
	fs       vfs.FS
	log      *slog.Logger
	identity Identity
	meta     storedMeta
	failStop *failStopFS
	counters counters
	space    atomic.Pointer[vfs.DiskUsage] // nil: not known

	compactions compactions

	// mu is held shared by every call that uses db and alone by Close, which so
	// waits for calls in progress.
	mu     sync.RWMutex
	db     *pebble.DB // nil once closed
	lock   *pebble.Lock
	health io.Closer // of the watch for slow operations

	descriptorLog telemetry.LogLimiter // limits the warnings about too many open files

	// unwell is closed when a table could not be written, after which waiting
	// for one may take for ever.
	unwell     chan struct{}
	unwellOnce sync.Once
}

// counters are those that Stats shows and the failStopFS doesn't know.
type counters struct{ commits, slow, background atomic.Uint64 }

// Open opens the folder dir, making it for this user alone if it does not exist,
// and raises its epoch durably. It fails with ErrLocked, ErrOtherCluster,
// ErrSuperseded, ErrFormat or ErrCorrupt, or with the file system's error, and then leaves the
// folder unlocked and the records in it as they were.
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
	if s.lock, err = lockFolder(fs, s.dir); err != nil {
		return err
	}
	if err := refuseSuperseded(fs, s.dir); err != nil {
		return err
	}
	if err := inspect(fs, s.dir); err != nil {
		return err
	}
	s.failStop = newFailStopFS(fs, s.dir, func(cause error) {
		// the text: Pebble's errors print stacks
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
		return err // hidden from Pebble, which carried on in memory
	}
	return s.begin(opt)
}

// Identity returns who this node is in this epoch.
func (s *Store) Identity() Identity { return s.identity }

// Close waits for calls in progress, writes what is only in the log into tables,
// and releases the folder. What was committed is safe without it. It returns
// nil when called again.
func (s *Store) Close() error {
	s.failStop.closing() // before the lock: a commit may hold it while it waits for a descriptor
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.db == nil {
		return nil
	}
	// Every block of a table has a checksum and is read by Load; the end of a
	// log has less to tell a flipped bit from a torn write.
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

// release gives back whatever Open got hold of.
func (s *Store) release() error {
	var errs []error
	if s.db != nil {
		s.failStop.release()
		closed := guard(s.db.Close)
		if s.failStop.err() == nil { // else Pebble misses what the failStopFS held back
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
