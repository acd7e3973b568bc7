package diskstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"log/slog"
	"strings"
	"time"

	"rescind/internal/base/telemetry"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// slowAfter is how long a disk operation may take before the store logs a warning.
	slowAfter = 5 * time.Second

	// tableFormat pins Pebble's on-disk format. A newer Pebble must not upgrade a data directory automatically, because an
	// upgrade cannot be undone.
	tableFormat = pebble.FormatValueSeparation

	cacheSize = 8 << 20

	// blockSize is tuned for tables that are only scanned. Loading takes a third less CPU time than with Pebble's default
	// of 4 KiB, and 32 KiB is no faster.
	blockSize = 16 << 10

	// openFiles is the maximum number of tables that Pebble keeps open. Package admission reserves file descriptors for
	// them; the rest are for connections.
	openFiles = 256
)

func (s *Store) openPebble(memTable uint64) (db *pebble.DB, err error) {
	err = guard(func() error {
		opts := &pebble.Options{
			FS:                 s.failStop,
			Lock:               s.lock,
			FormatMajorVersion: tableFormat,
			Merger:             joins,
			Logger:             logger{s.log, s.failStop},
			EventListener:      s.events(),
			CacheSize:          cacheSize,
			MaxOpenFiles:       openFiles,
			MemTableSize:       memTable,
			Cleaner:            remover{},
			// This limit is high because on a failing disk, a commit that waits for a flush could block forever.
			MemTableStopWritesThreshold: 16,
			L0CompactionThreshold:       4,
			L0StopWritesThreshold:       1000,
			// Without a timed flush, deleted buckets would occupy disk space until another 16 MiB is written.
			FlushDelayDeleteRange: time.Minute,
		}
		opts.Levels[0].BlockSize = blockSize // the lower levels inherit it
		// Pebble's default scheduler polls ten times a second for a higher concurrency limit. This store runs at most one
		// compaction at a time, so it is enough to check when a compaction ends.
		s.compactions.CompactionScheduler = pebble.NewConcurrencyLimitSchedulerWithNoPeriodicGrantingForTest()
		opts.Experimental.CompactionScheduler = &s.compactions
		opts.Experimental.DisableIngestAsFlushable = func() bool { return true } // logs hold only batches
		db, err = pebble.Open(s.dir, opts)
		return err
	})
	return db, openError(err)
}

// remover deletes Pebble's obsolete files, including logs. Pebble normally keeps up to seventeen old logs for reuse,
// each at its full size, which wastes disk space. It stops doing so if the cleaner needs file contents, so remover
// embeds ArchiveCleaner to declare that need.
type remover struct {
	pebble.DeleteCleaner // its methods win over ArchiveCleaner's, which is embedded one level deeper
	looksAtLogs
}

type looksAtLogs struct{ pebble.ArchiveCleaner }

// openError maps an error from opening Pebble to ErrFormat or ErrCorrupt where one applies. It matches format errors by
// their text, because Pebble marks only corruption errors.
func openError(err error) error {
	if err == nil {
		return nil
	}
	for _, words := range []string{
		"format major version", "unknown format version", "merger name from file", "comparer name from file",
	} {
		if strings.Contains(err.Error(), words) {
			return fmt.Errorf("%w: %w", ErrFormat, err)
		}
	}
	return corrupt(err)
}

// corrupt wraps err in ErrCorrupt if err indicates damaged data. It returns other errors unchanged.
func corrupt(err error) error {
	if err == nil || errors.Is(err, ErrCorrupt) {
		return err
	}
	// A file that is missing or ends too early is damage as well; Pebble returns the
	// file system's error for it.
	missing, cut := errors.Is(err, iofs.ErrNotExist), errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	cut = cut || strings.Contains(err.Error(), "object size mismatch") // not marked as corruption by Pebble
	if pebble.IsCorruptionError(err) || missing || cut {
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return err
}

func (s *Store) events() *pebble.EventListener {
	return &pebble.EventListener{
		BackgroundError: func(err error) {
			s.unwellOnce.Do(func() { close(s.unwell) })
			// Pebble retries immediately, so log the first few errors and then less and less often.
			if n := s.counters.background.Add(1); telemetry.ShouldLog(n) {
				s.log.Warn("store: background work failed", "error", err.Error(), "times", n)
			}
		},
		DataCorruption: func(i pebble.DataCorruptionInfo) { s.failStop.trip(fmt.Errorf("%w: %s", ErrCorrupt, i)) },
		DiskSlow:       s.diskSlow,
		FlushEnd:       func(pebble.FlushInfo) { s.compactions.tables.Add(1) },
	}
}

func (s *Store) diskSlow(i vfs.DiskSlowInfo) {
	s.counters.slow.Add(1)
	s.log.Warn("store: the disk is slow", "operation", i.String())
}

// logger forwards Pebble's messages to slog. Informational messages are logged at debug level.
type logger struct {
	log      *slog.Logger
	failStop *failStopFS
}

func (l logger) Infof(f string, args ...any) {
	if l.log.Enabled(context.Background(), slog.LevelDebug) {
		l.log.Debug("store: " + fmt.Sprintf(f, args...))
	}
}

func (l logger) Errorf(f string, args ...any) { l.log.Warn("store: " + fmt.Sprintf(f, args...)) }

// Fatalf must not return and must not end the embedding process by os.Exit,
// which skips its deferred calls. On a caller's goroutine the panic becomes that
// call's error; on one of Pebble's own it ends the process. Failing disks don't
// lead here, because the failStopFS hides them.
func (l logger) Fatalf(f string, args ...any) {
	err := fatalError{fmt.Sprintf(f, args...)}
	l.failStop.trip(err)
	panic(err)
}

// fatalError is what Fatalf panics with.
type fatalError struct{ text string }

func (e fatalError) Error() string { return e.text }

// guard runs f and converts a panic from logger.Fatalf on this goroutine into a returned error.
func guard(f func() error) (err error) {
	defer func() {
		switch v := recover().(type) {
		case nil:
		case fatalError:
			err = v
		default:
			panic(v)
		}
	}()
	return f()
}
