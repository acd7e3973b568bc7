package sqllog

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// urgentTurn is how long a read of the log or a user's write waits for another statement.
	urgentTurn = 25 * time.Millisecond

	// No statement waits while users' writes are less than busyWithin apart.
	busyWithin = 100 * time.Millisecond
)

// turns lets an idle replica use only one connection. A pool opens a second one as soon as two statements overlap, and
// then keeps it. So a statement waits a moment for the one that is under way, and overlaps only with a slow one.
type turns struct {
	taken chan struct{}
	began time.Time

	wroteAt, busyUntil atomic.Int64 // These are durations since began.
}

func newTurns() *turns {
	t := &turns{taken: make(chan struct{}, 1), began: time.Now()}
	t.wroteAt.Store(int64(-busyWithin))
	return t
}

// take waits for the turn of s, for a limited time. The caller calls the result when s has ended.
func (t *turns) take(ctx context.Context, s statement) (release func()) {
	release = func() { <-t.taken }
	patience := t.patienceOf(s)
	select {
	case t.taken <- struct{}{}:
		return release
	default:
	}

	if patience > 0 {
		select {
		case t.taken <- struct{}{}:
			return release
		case <-time.After(patience):
		case <-ctx.Done():
		}
	}
	return func() {}
}

func (t *turns) patienceOf(s statement) time.Duration {
	now := time.Since(t.began)
	isWrite := s == appendRow || s == insertClaims || s == raiseClaims
	if isWrite {
		previous := time.Duration(t.wroteAt.Swap(int64(now)))
		if now-previous < busyWithin {
			t.busyUntil.Store(int64(now + busyWithin))
		}
	}

	switch {
	case s.isUpkeep():
		return readEvery
	case int64(now) < t.busyUntil.Load():
		return 0
	}
	return urgentTurn
}

// isUpkeep reports whether a replica sends s now and then, without a user waiting for it.
func (s statement) isUpkeep() bool {
	switch s {
	case insertCutover, registerPeer, renewPeer, deletePeer, deletePeers,
		readExpired, deleteClaims, saveClock, readKey, readSettings, insertSettings, replaceSettings:
		return true
	}
	return false
}
