package rotation

import (
	"sync"
	"time"
)

// SkipCount counts the rotations that have not retired their token. It is safe for concurrent use.
type SkipCount struct {
	mu        sync.Mutex // guards the fields below
	skipped   uint64
	skippedAt time.Time
}

// Skipped is the warning by which the admin API passes the result of Skips to package diagnosis.
const Skipped = "Rotate has accepted refresh tokens without retiring them."

// skipsLastFor is how long a skipped rotation counts as a present problem.
const skipsLastFor = 15 * time.Minute

// NoteSkip counts a rotation that has not retired its token for lack of capacity, and returns the result of Skips.
func (s *SkipCount) NoteSkip(now time.Time) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.skipped = s.skipsLocked(now) + 1
	s.skippedAt = now
	return s.skipped
}

// Skips returns how many rotations have been skipped since the problem began, or 0 if none was skipped lately.
func (s *SkipCount) Skips(now time.Time) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.skipsLocked(now)
}

func (s *SkipCount) skipsLocked(now time.Time) uint64 {
	if now.Sub(s.skippedAt) > skipsLastFor {
		return 0
	}
	return s.skipped
}
