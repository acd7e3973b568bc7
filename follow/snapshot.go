package follow

import (
	"rescind"
)

// snapshot reads the whole set in parts. What the feed takes in meanwhile goes between the parts once it
// piles up. Else the feed would have forgotten it when a long snapshot ends, and the next one would begin.
type snapshot struct {
	at     uint64         // the first record of the feed that the snapshot may lack
	cursor rescind.Digest // of the scan
	fed    bool           // the last part came from the feed; the next does not, so that the snapshot ends
}

// snapshotLocked takes one of FeedConfig.Snapshots, which endSnapshot gives back. What has come until here is in the set,
// which is read from now on.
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

// backlog returns the next records of the feed if they fill an eighth of it. If it has forgotten them, whoever
// goes on from s.at finds that out.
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
