package cluster

import (
	"log/slog"
	"time"

	"rescind/internal/replica"
)

// By default, a node refuses checks once it has been out of touch for Policy.MaxStaleness. Each backend measures that
// time in its method outOfTouch. A node is in touch under these conditions:
//
//	database        The node reads the database, or no replica can; see rollCall.
//	JetStream       The node reads the stream.
//	memory, disks   The staleness bound advances, which needs a majority.

// lagAt returns how far the node may be behind at the given time, which may precede the latest view.
func (s *nodeState) lagAt(now time.Duration) replica.Lag {
	lag := replica.Lag{OutOfTouch: forever}
	lag.Bound, lag.IsKnown = s.stalenessAt(now)
	if v := s.latest(); v != nil {
		lag.OutOfTouch = s.backend.outOfTouch(v, now)
	}
	return lag
}

// isInTouch is replica.Config.InTouch for a store without leases.
func (s *nodeState) isInTouch(limit time.Duration) bool {
	return s.isServing() && s.backend.outOfTouch(s.latest(), steady()) <= limit // A ready node has a view.
}

// outOfTouch bridges the moments without a staleness bound, as while a member joins, with the latest known one.
func (b backendDefaults) outOfTouch(v *view, now time.Duration) time.Duration {
	switch {
	case !b.node.state.hasPeers: // The only named member is ready before it has stored that it is a majority.
		return 0
	case v.asOfKnown:
		return b.stalenessOf(v, now)
	case v.lastKnownAsOf != 0:
		return now - v.lastKnownAsOf
	}
	return forever
}

func (backendDefaults) whyOutOfTouch(*view) string {
	return "it does not reach enough of the other members, which may be confirming logouts"
}

// refusalWatch tells operators when the node refuses checks because of its lag.
type refusalWatch struct {
	state   *nodeState
	replica *replica.Replica
	log     *slog.Logger

	// Only the loop uses the fields below.
	refusing episode
	isLogged bool
}

// logRefusalAfter spares the log a replica that has woken from a freeze, and whose checks only wait for a read.
const logRefusalAfter = time.Second

// reason returns why checks are refused at the time now, or nil. It is safe for concurrent use.
func (w *refusalWatch) reason(now time.Duration) []Reason {
	if !w.state.backend.answersChecks() || !w.replica.Refuses(w.state.lagAt(now)) {
		return nil
	}
	why := w.state.backend.whyOutOfTouch(w.state.latest())
	return []Reason{because(ReasonOutOfTouch, "checks get 503, because this node is out of touch: %s", why)}
}

// observe logs when the refusals begin and end.
func (w *refusalWatch) observe(now time.Duration) {
	reasons := w.reason(now)
	isLasting := w.refusing.lasted(now, reasons != nil) >= logRefusalAfter
	switch {
	case isLasting && !w.isLogged:
		w.log.Warn(reasons[0].Text)
	case !isLasting && w.isLogged && w.state.isServing():
		w.log.Info("this node is in touch again, and answers checks")
	}
	w.isLogged = isLasting
}
