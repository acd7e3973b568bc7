package diskstore

import (
	"github.com/cockroachdb/pebble/v2"
)

// Stats returns the current metrics without reading the disk. After Close, DiskBytes and LogBytes are 0.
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
