package sqllog

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"rescind/internal/retry"
)

const (
	// Lease is how long a registration lasts, by the database's clock.
	Lease = 30 * time.Second

	renewEvery = Lease / 3
)

// ownRow is the state of this replica's row in rescind_peers.
//
// A running replica renews the row in the background, because a backup's lock may block that write for minutes, and the
// reads of the log must go on. A read waits for a renewal only if the row may be gone, as after a freeze.
type ownRow struct {
	wake    chan struct{}           // A signal makes the background renewal look at once.
	failure atomic.Pointer[failure] // The pointer is nil unless the latest renewal has failed.

	mu        sync.Mutex // mu guards the fields below.
	renewedAt moment     // This is not set if the row is known to be missing.
	isAsked   bool       // A new peer waits to see the row change.
	isBlocked bool       // Renewals fail for another reason than a freeze.
	clock     clockLead
	written   *registration // This is the content of the latest renewal, or nil.

	// announcement is the kind of row that Log.announce appends next, or 0. All replicas look up the author of a hello.
	// They look up the author of another row only if they have missed its registration.
	announcement kind
}

func (o *ownRow) change(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
}

// markMissing notes that the table may have lost the row.
func (o *ownRow) markMissing() { o.change(func() { o.renewedAt = moment{} }) }

func (o *ownRow) isDue(now time.Duration) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	isOld := !o.renewedAt.isAfter(now - renewEvery)
	return isOld || o.isAsked || o.clock.hasMoved()
}

// mustPrecedeRead reports whether the row may be gone, and a renewal is likely to succeed.
func (o *ownRow) mustPrecedeRead(now time.Duration) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.mayBeGoneLocked(now) && !o.isBlocked
}

func (o *ownRow) mayBeGoneLocked(now time.Duration) bool {
	return !o.renewedAt.isAfter(now - 2*renewEvery)
}

// keepRenewing renews the row whenever that is due, until ctx ends.
func (l *Log) keepRenewing(ctx context.Context) {
	for retry.PauseUnless(ctx, maxPause, l.ownRow.wake) {
		if l.ownRow.isDue(l.cfg.Steady()) {
			_ = l.writing.do(ctx, func() error { // The lane fails only when ctx ends.
				l.renew(ctx)
				return nil
			})
		}
		l.announce(ctx)
	}
}

// renewBeforeRead renews the row if the next read depends on that. The caller holds the lane for reading.
func (l *Log) renewBeforeRead(ctx context.Context) {
	now := l.cfg.Steady()
	isStarting := !l.reader.isFollowing
	if l.ownRow.mustPrecedeRead(now) || (isStarting && l.ownRow.isDue(now)) {
		l.renew(ctx)
	}
}

// renew writes the row. The caller holds one of the lanes.
func (l *Log) renew(ctx context.Context) {
	if l.cfg.IsVisitor {
		return
	}
	o := &l.ownRow
	began := l.cfg.Steady()
	row := registration{address: l.cfg.Address()}
	o.change(func() {
		row.lead = o.clock.measured
		o.isAsked = false
	})

	data := l.seal(row.encode())
	_, err := l.db.exec(ctx, registerPeer, int64(l.identity.Origin), data, int64(Lease.Seconds()))
	o.change(func() {
		if err != nil {
			// After a freeze, the first renewal may fail although the next one would work.
			hasFailedBefore := o.failure.Load() != nil
			o.isBlocked = hasFailedBefore || !o.mayBeGoneLocked(l.cfg.Steady())
			first := cmp.Or(o.failure.Load(), &failure{since: began})
			o.failure.Store(&failure{since: first.since, cause: err})
			return
		}
		o.planAnnouncementLocked(row, began)
		o.renewedAt = momentOf(began)
		o.clock.registered = row.lead
		o.isBlocked = false
		o.failure.Store(nil)
	})
}

// planAnnouncementLocked decides whether the others must hear of a renewal that has just written row.
func (o *ownRow) planAnnouncementLocked(row registration, now time.Duration) {
	switch {
	case o.written == nil: // The hello of the start follows.
	case row.address != o.written.address, (row.lead - o.written.lead).Abs() >= leadPrecision:
		o.announcement = kindHello
	case o.mayBeGoneLocked(now):
		o.announcement = max(o.announcement, kindRecords)
	}
	o.written = &row
}

// unregister deletes the row, so that logouts stop waiting for this replica.
func (l *Log) unregister() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()

	deletion := deletePeer
	if l.isTidier() {
		deletion = deletePeers
	}
	if _, err := l.write(ctx, deletion, int64(l.identity.Origin)); err != nil {
		l.cfg.Logger.Warn("this replica could not delete its registration, so logouts at the other replicas take "+
			"400 ms for up to 30 s", "error", err)
	}
}
