package site

import (
	"sync"
	"time"
)

// jumpExcusesFor is how long the nodes may take to trust their clocks again after a jump.
const jumpExcusesFor = 10 * time.Second

// clockWatch notices when the machine's wall clock jumps, as it does after a pause of a virtual machine. The nodes then
// answer 503 until they have confirmed the time, so a jump is a fault that no scenario has planned. The zero value is
// ready for concurrent use.
type clockWatch struct {
	mu       sync.Mutex // mu guards the fields below.
	lookedAt time.Time
	jumpedAt time.Time
}

// hasJumped reports whether the wall clock has lately jumped.
func (s *Site) hasJumped() bool {
	w := &s.clock
	w.mu.Lock()
	defer w.mu.Unlock()

	now := time.Now()
	byWallClock := now.Round(0).Sub(w.lookedAt)
	jump := byWallClock - now.Sub(w.lookedAt)
	if jump.Abs() > time.Second {
		s.Note("the machine's clock has jumped by %v", jump)
		w.jumpedAt = now
	}
	w.lookedAt = now
	return now.Sub(w.jumpedAt) < jumpExcusesFor
}
