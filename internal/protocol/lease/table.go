package lease

import (
	"math"
	"slices"
	"sync"
	"time"

	"rescind/internal/protocol/freshness"
)

// End is a position beyond every record of a feed. A follower acknowledges End to give its lease back, so a wait for
// End is a wait for the end of all leases.
const End = math.MaxUint64

// Lease is a parent's record of what it has granted over one connection. It outlives that connection, because the
// follower may not know that the connection has ended. The Table's lock guards the unexported fields.
type Lease struct {
	Holder string // Holder is the follower's name.

	// The follower answers no check under this lease after the time until. The follower's own reckoning ends earlier,
	// because it counts from the beginning of the parent's read.
	until time.Duration

	// The follower has merged the feed's records before the position acked, which never decreases.
	acked uint64

	// owed is the position of the latest wait that ended without this lease's acknowledgement. The follower gets no
	// further lease before it has acknowledged that position, so a follower that acknowledges nothing harms only
	// itself.
	owed uint64

	isListed bool // The lease is in Table.leases.
}

// Table lets a parent acknowledge records on behalf of its followers. It is safe for concurrent use.
//
// It relies on one rule of the feed: a follower receives a lease only after all records that the feed had at the time
// of the grant. So only the leases that were granted before a record matter to that record, and those end within
// freshness.Window.
type Table struct {
	steady   func() time.Duration
	onExpiry func(holders []string)

	mu sync.Mutex // mu guards the fields below, and is held while a wait's function runs.

	// leases holds every unexpired lease, in the order of their first grants. Each new lease removes the expired ones.
	leases []*Lease

	// waits holds the unfinished waits, the oldest first. None is older than freshness.Window.
	waits []wait

	// Every holder of an unexpired lease has the records before the position settled, so no wait needs to repeat an
	// earlier one. Without this, a follower that cannot acknowledge would delay all of its parent's heartbeats.
	settled uint64

	// blocker is a lease that holds up the first wait. That wait cannot end until blocker's holder acknowledges it, or
	// the timer fires. Other acknowledgements then cost no pass over the leases. blocker is nil while there is no wait.
	blocker *Lease
	timer   *time.Timer
}

// wait is a call of Table.After.
type wait struct {
	position uint64
	began    time.Duration
	done     func()
}

// NewTable returns a table without leases. The table calls onExpiry once for each wait that has outlasted leases which
// were not acknowledged, with the names of their holders. onExpiry must not block.
func NewTable(steady func() time.Duration, onExpiry func(holders []string)) *Table {
	t := &Table{steady: steady, onExpiry: onExpiry}
	t.timer = time.AfterFunc(math.MaxInt64, t.expire)
	t.timer.Stop()
	return t
}

// Grant extends l to freshness.Window from now. If it returns false, the caller must not send the lease.
func (t *Table) Grant(l *Lease) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	isBehind := l.acked < l.owed
	if isBehind || l.acked == End {
		return false
	}

	now := t.steady()
	l.until = now + freshness.Window
	if !l.isListed {
		t.dropExpiredLocked(now)
		t.leases = append(t.leases, l)
		l.isListed = true
	}
	return true
}

func (t *Table) dropExpiredLocked(now time.Duration) {
	t.leases = slices.DeleteFunc(t.leases, func(l *Lease) bool {
		l.isListed = now < l.until && l.acked != End
		return !l.isListed
	})
}

// Ack notes that the holder of l has merged the records before position.
func (t *Table) Ack(l *Lease, position uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	l.acked = max(l.acked, position)
	if l == t.blocker {
		t.releaseLocked()
	}
}

// After calls done when every lease is acknowledged up to position or has run out, which takes at most
// freshness.Window. The calls of done keep the order of the calls of After. done must not block, or use the table.
func (t *Table) After(position uint64, done func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waits = append(t.waits, wait{position: position, began: t.steady(), done: done})
	t.releaseLocked()
}

func (t *Table) expire() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.releaseLocked()
}

// releaseLocked ends the waits that are over, and sets the timer for the next one.
func (t *Table) releaseLocked() {
	now := t.steady()
	for len(t.waits) > 0 {
		first := t.waits[0]
		t.blocker = t.blockerLocked(first, now)
		if t.blocker != nil {
			t.timer.Reset(first.endFor(t.blocker) - now)
			return
		}

		t.settleLocked(first)
		t.waits[0] = wait{}
		t.waits = t.waits[1:]
		first.done()
	}
	t.timer.Stop()
}

// blockerLocked returns a lease for which w must still wait, or nil. It begins with the newest lease, because the feed
// serves that follower last.
func (t *Table) blockerLocked(w wait, now time.Duration) *Lease {
	if w.position <= t.settled {
		return nil
	}
	for _, l := range slices.Backward(t.leases) {
		if l.acked < w.position && now < w.endFor(l) {
			return l
		}
	}
	return nil
}

// endFor returns when w stops waiting for l. Later grants do not extend the wait, because the follower receives them
// after the records that w waits for.
func (w wait) endFor(l *Lease) time.Duration { return min(l.until, w.began+freshness.Window) }

// settleLocked notes that w is over, and reports the holders that have not acknowledged it.
func (t *Table) settleLocked(w wait) {
	if w.position <= t.settled {
		return
	}
	t.settled = w.position

	var holders []string
	for _, l := range t.leases {
		if l.acked < w.position && w.began < l.until {
			l.owed = w.position
			holders = append(holders, l.Holder)
		}
	}
	if len(holders) > 0 {
		t.onExpiry(holders)
	}
}
