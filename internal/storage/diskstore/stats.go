package diskstore

import (
	"time"

	"github.com/cockroachdb/pebble/v2"

	"rescind"
)

// Stats is what a node shows of its store. The counters start at Open.
type Stats struct {
	DiskBytes uint64 // the size of the data directory's files, without up to 256 KiB of zeros after each log
	LogBytes  uint64 // of the part of the log that is not in tables yet
	FreeBytes uint64 // that were left on the folder's file system, about a minute ago
	Capacity  uint64 // of that, in bytes; 0: neither is known

	Commits uint64            // batches for which Commit returned nil
	Syncs   rescind.Histogram // of the log, each with its time: fewer than Commits when commits share one

	SlowOperations   uint64 // those on the disk that took longer than five seconds
	BackgroundErrors uint64 // failures to write or merge tables

	Crowded uint64 // times that a file could not be opened, because the process had too many open

	Skipped      uint64 // entries of a shared log that could not be read
	Duplicates   uint64 // messages for a shared log under whose ID somebody else had written
	Losses       uint64 // times that a shared log was found to lack what it had acknowledged
	Rewritten    uint64 // records that this node has written back into a shared log
	SharedBytes  uint64 // that a shared log takes
	SharedLimit  uint64 // at which it is full; 0: none, or not known
	AllowsRollup bool   // one message can remove others from a shared log, see sharedlog

	Failed error // why the store accepts nothing more, or nil
}

// Stats returns the state of this moment, without reading the disk. After Close
// sizes are 0.
func (s *Store) Stats() Stats {
	st := Stats{
		Commits:          s.counters.commits.Load(),
		Crowded:          s.failStop.descriptorWaits.Load(),
		Syncs:            s.failStop.syncs.Snapshot(),
		SlowOperations:   s.counters.slow.Load(),
		BackgroundErrors: s.counters.background.Load(),
		Failed:           s.failStop.err(),
	}
	s.shared(func() error {
		m := s.db.Metrics()
		st.DiskBytes = diskBytes(m)
		st.LogBytes = m.WAL.Size
		return nil
	})
	if space := s.space.Load(); space != nil {
		st.FreeBytes, st.Capacity = space.AvailBytes, space.TotalBytes
	}
	return st
}

// diskBytes returns the size of Pebble's files. Pebble's physical size of the logs omits the one that it is writing,
// while their logical size includes it.
func diskBytes(m *pebble.Metrics) uint64 {
	return m.DiskSpaceUsage() - m.WAL.PhysicalSize + max(m.WAL.PhysicalSize, m.WAL.Size)
}

// measureSpace asks the file system how full it is. Some file systems do not answer.
func (s *Store) measureSpace() {
	if space, err := s.fs.GetDiskUsage(s.dir); err == nil {
		s.space.Store(&space)
	}
}

// SyncBounds are the buckets of Stats.Syncs: from a disk with a battery
// behind its cache to one that is about to fail.
var SyncBounds = []time.Duration{
	100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond,
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond,
	10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond,
	100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 10 * time.Second,
}
