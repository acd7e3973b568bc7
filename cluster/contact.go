package cluster

import (
	"log/slog"
	"time"

	"rescind/cluster/internal/store"

	"rescind/internal/replica"
)

// By default, a node refuses checks once it has been out of touch for Policy.MaxStaleness. A node is in touch under
// these conditions:
//
//	database        The node reads the database, or no replica can; see rollCall in package database.
//	JetStream       The node reads the stream.
//	memory, disks   The staleness bound advances, which needs a majority.

// lagAt returns how far the node may be behind at the given time, which may precede the latest view.
func (s *nodeState) lagAt(now time.Duration) replica.Lag {
	lag := replica.Lag{OutOfTouch: store.Forever}
	lag.Bound, lag.IsKnown = s.stalenessAt(now)
	if v := s.latest(); v != nil {
		lag.OutOfTouch = s.outOfTouch(v, now)
	}
	return lag
}

// isInTouch is replica.Config.InTouch for a store without leases.
func (s *nodeState) isInTouch(limit time.Duration) bool {
	return s.isServing() && s.outOfTouch(s.latest(), steady()) <= limit // A ready node has a view.
}

// outOfTouch returns how long before the time now the node was last in touch. Without a shared log, it bridges the
// moments without a staleness bound, as while a member joins, with the latest known one.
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

// refusalWatch tells operators when the node refuses checks because of its lag.
type refusalWatch struct {
	state   *nodeState
	replica *replica.Replica
	log     *slog.Logger

	// Only the loop uses the fields below.
	refusing store.Episode
	isLogged bool
}

// logRefusalAfter spares the log a replica that has woken from a freeze, and whose checks only wait for a read.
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
