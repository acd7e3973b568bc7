package follow

import (
	"rescind"
)

// snapshot reads the whole set in parts. When new records pile up in the feed during the transfer, the snapshot returns
// them between its parts. Otherwise the feed could drop them before a long transfer ends, and the child would need yet
// another snapshot.
type snapshot struct {
	at     uint64         // the first record of the feed that the snapshot may lack
	cursor rescind.Digest // where the scan of the set continues
	// The last part came from the feed. The next part then comes from the set, so that the scan always progresses.
	fed bool
}

// snapshotLocked starts a snapshot in one of the FeedConfig.Snapshots slots, which endSnapshot releases. Every record
// that the feed has received so far is already in the set, so the scan will find it.
func (f *Feed) snapshotLocked() *snapshot {
	f.loading++
	return &snapshot{at: f.ring.end}
}

func (f *Feed) endSnapshot() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.loading--
}

// next returns the next part, and whether it is the last.
func (s *snapshot) next(f *Feed) (records []rescind.Record, done bool) {
	if !s.fed {
		records = s.backlog(f)
	}
	if s.fed = len(records) > 0; !s.fed {
		records, s.cursor, done = f.cfg.Set.Scan(s.cursor, maxSent)
	}
	return records, done
}

// backlog returns the next unsent records of the feed once they fill an eighth of its capacity. If the feed has already
// dropped them, backlog returns nil, and the loss is detected when streaming resumes at s.at.
func (s *snapshot) backlog(f *Feed) []rescind.Record {
	f.mu.Lock()
	defer f.mu.Unlock()
	if s.at < f.ring.start() || f.ring.end-s.at < uint64(f.ring.limit()/8) {
		return nil
	}
	records := f.ring.from(s.at, maxSent)
	s.at += uint64(len(records))
	return records
}
