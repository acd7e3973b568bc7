package cluster

import (
	"log/slog"
	"time"

	"rescind/cluster/internal/store"

	"rescind/internal/replica"
)

// This file answers the questions that a check asks before it reads the list: is the node ready, and is its list recent
// enough? The first four methods are the functions of replica.Config, for every store.
//
// With a database, each read of the log gives the node a lease. A logout at another node waits for this node only until
// that lease expires, so a node with an expired lease may lack a confirmed logout. These methods therefore first wait
// for a read that is overdue. With other stores, they never wait.
//
// By default, a node refuses checks once it has been out of touch for Policy.MaxStaleness. A node is in touch under
// these conditions:
//
//	database        The node reads the database, or no replica can; see rollCall in package database.
//	JetStream       The node reads the stream.
//	memory, disks   The staleness bound advances, which needs a majority.

// isInTouch is replica.Config.InTouch. It reports whether the node answers checks, and was in touch within the limit.
func (s *nodeState) isInTouch(limit time.Duration) bool {
	if !s.isReady() {
		return false
	}
	arrived := steady()
	leases := s.store.Leases
	if leases != nil {
		leases.AwaitReadFrom(arrived)
	}

	lag := s.outOfTouch(s.latest(), arrived) // A ready node has a view.
	if lag > limit && leases != nil {
		// The check is about to fail. But the process may just have been frozen, and its first read may be slow because
		// it needs new connections. So wait for a lease, as a strict check does. AwaitLease returns at once if the
		// database has been unavailable for a second.
		leases.AwaitLease(arrived)
		lag = s.outOfTouch(s.latest(), arrived)
	}
	return lag <= limit && s.answersChecks()
}

// isLeased is replica.Config.Leased. It reports whether the node answers checks, holds a lease that covers the check's
// arrival, and is at most maxStaleness behind. Only strict checks call it. They need a database, so s.store.Leases is
// not nil.
func (s *nodeState) isLeased(maxStaleness time.Duration) bool {
	arrived := steady()
	if !s.isReady() || !s.store.Leases.AwaitLease(arrived) {
		return false
	}
	bound, known := s.stalenessAt(arrived)
	return known && bound <= maxStaleness && s.answersChecks()
}

// isReadyForCheck is replica.Config.Ready.
func (s *nodeState) isReadyForCheck() bool {
	s.awaitOverdueRead()
	return s.answersChecks()
}

// stalenessForCheck is replica.Config.Staleness.
func (s *nodeState) stalenessForCheck() (bound time.Duration, known bool) {
	s.awaitOverdueRead()
	return s.staleness()
}

func (s *nodeState) awaitOverdueRead() {
	if s.store.Leases != nil && s.isReady() {
		s.store.Leases.AwaitRead()
	}
}

// isServing reports whether the node is ready, and its clock is not known to be wrong.
func (s *nodeState) isServing() bool { return s.life.isReady() && !s.clockOff.Load() }

// answersChecks reports whether the node is serving, and no other list has replaced the node's list in its database.
func (s *nodeState) answersChecks() bool {
	return s.isServing() && (s.store.Leases == nil || !s.store.Leases.IsReplaced())
}

// staleness returns how far the set may be behind the cluster. The second result is false if the node knows no upper
// bound.
func (s *nodeState) staleness() (bound time.Duration, known bool) { return s.stalenessAt(steady()) }

// stalenessAt is like staleness, for the given time on the monotonic clock. That time may precede the latest view.
func (s *nodeState) stalenessAt(now time.Duration) (bound time.Duration, known bool) {
	v := s.latest()
	if v == nil || !v.IsBounded || s.life.alive.Err() != nil {
		return 0, false
	}
	return s.stalenessOf(v, now), true
}

// stalenessOf returns the staleness bound at the time now, given the view v, which must have a bound. The result is 0
// for a node without members and without a shared log, because no other node writes.
func (s *nodeState) stalenessOf(v *view, now time.Duration) time.Duration {
	asOf := v.AsOf
	switch {
	case s.store.Leases != nil:
		asOf = min(asOf, s.store.Leases.ReadAt())
	case s.store.Shared == nil && (len(v.Members) == 0 || !s.hasPeers):
		return 0
	}
	return max(now-asOf, 0)
}

// lagAt returns how far the node may be behind at the given time, which may precede the latest view.
func (s *nodeState) lagAt(now time.Duration) replica.Lag {
	lag := replica.Lag{OutOfTouch: store.Forever}
	lag.Bound, lag.IsKnown = s.stalenessAt(now)
	if v := s.latest(); v != nil {
		lag.OutOfTouch = s.outOfTouch(v, now)
	}
	return lag
}

// outOfTouch returns how long before the time now the node was last in touch, or store.Forever if it never was.
//
// Without a shared log, that is the staleness bound. A view can briefly lack a bound, as while a member joins. The time
// then counts from the latest view that had one.
func (s *nodeState) outOfTouch(v *view, now time.Duration) time.Duration {
	switch {
	case s.store.Leases != nil: // The latest read may be more recent than the view.
		return max(now-max(s.store.Leases.ReadAt(), v.InTouchAt), 0)
	case s.store.Shared != nil:
		return max(now-v.InTouchAt, 0)
	case !s.hasPeers: // The only named member is ready before it has stored that it is a majority.
		return 0
	case v.IsBounded:
		return s.stalenessOf(v, now)
	case v.lastKnownAsOf != 0:
		return now - v.lastKnownAsOf
	}
	return store.Forever
}

// refusalWatch reports to operators when the node refuses checks because of its lag.
type refusalWatch struct {
	state   *nodeState
	replica *replica.Replica
	log     *slog.Logger

	// Only the loop uses the fields below.
	refusing store.Episode
	isLogged bool
}

// logRefusalAfter is how long refusals must last before they are logged. A replica that wakes from a freeze looks out
// of touch for a moment, but its checks only wait for the next read.
const logRefusalAfter = time.Second

// reason returns why checks are refused at the time now, or nil. It is safe for concurrent use.
func (w *refusalWatch) reason(now time.Duration) []Reason {
	if !w.state.answersChecks() || !w.replica.Refuses(w.state.lagAt(now)) {
		return nil
	}
	why := w.state.latest().WhyOutOfTouch
	return []Reason{store.Because(ReasonOutOfTouch, "checks get 503, because this node is out of touch: %s", why)}
}

// observe logs when the refusals begin and end.
func (w *refusalWatch) observe(now time.Duration) {
	reasons := w.reason(now)
	if v := w.state.latest(); v.IsClockOff {
		reasons = []Reason{clockOffReason(v)}
	}
	isLasting := w.refusing.Lasted(now, reasons != nil) >= logRefusalAfter
	switch {
	case isLasting && !w.isLogged:
		w.log.Warn(reasons[0].Text)
	case !isLasting && w.isLogged && w.state.isServing():
		w.log.Info("this node answers checks again")
	}
	w.isLogged = isLasting
}
