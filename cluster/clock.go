package cluster

import (
	"time"

	"rescind"
	"rescind/cluster/internal/store"
	"rescind/internal/base/telemetry"
	"rescind/internal/replica"
	"rescind/internal/storage/durable"
)

// steady reads a monotonic clock that keeps running while the machine is suspended.
func steady() time.Duration { return replica.SteadyClock() }

// KnowsTime reports whether this machine's wall clock can be trusted. Three things must hold: the node is ready, no
// majority of the reachable members disagrees with the clock, and the clock has not jumped since it was last compared
// with the members' clocks. Otherwise a decision that depends on the time, such as whether a token has expired, is
// unreliable. KnowsTime does no I/O and never waits.
func (n *Node) KnowsTime() bool {
	v := n.state.latest()
	return v != nil && n.state.answersChecks() && !n.state.clockJumped(v)
}

// ClocksAhead returns the largest amount by which another member's wall clock is proven to be ahead of this machine's
// wall clock. The result is capped at rescind.MaxClockSkew, and is 0 if no member is known to be ahead. A token that
// such a member has just issued can appear to come from the future by that amount; see token.PeersChecker. ClocksAhead
// never waits.
func (n *Node) ClocksAhead() time.Duration {
	v := n.state.latest()
	if v == nil {
		return 0
	}
	var ahead time.Duration
	if registry := n.store.Registry; registry != nil {
		ahead = registry.ClocksAhead()
	}
	for _, m := range v.Members {
		if !m.Left {
			ahead = max(ahead, m.Skew-m.SkewError-n.state.clockStepSince(v))
		}
	}
	return min(ahead, rescind.MaxClockSkew)
}

// ClocksBehind implements nodeapi.Own. It is not for applications.
func (n *Node) ClocksBehind() (behind time.Duration) {
	v := n.state.latest()
	if v == nil {
		return 0
	}
	if registry := n.store.Registry; registry != nil {
		behind = registry.ClocksBehind()
	}
	for _, m := range v.Members {
		if isMeasured := m.SkewError > 0; isMeasured && !m.Left {
			const rounding = 2 * time.Millisecond // The skew and the step each rest on a reading in whole milliseconds.
			behind = max(behind, m.SkewError-m.Skew+n.state.clockStepSince(v)+rounding)
		}
	}
	return behind
}

// RecentPause reports whether this process has just woken after being frozen for more than half a second, and how long
// ago that pause began and ended. A request that the process reads now may have waited since the pause began.
func (n *Node) RecentPause() (began, ended time.Duration, ok bool) { return n.pauses.Recent() }

// clockOffReason describes a view whose IsClockOff is true.
func clockOffReason(v *view) Reason {
	return store.Because(ReasonClockOff,
		"this machine's clock is %v off from most of its peers' clocks, and the limit is %v; synchronise the clocks",
		telemetry.FormatDuration(v.ClockBehind.Abs()), telemetry.FormatDuration(rescind.MaxClockSkew))
}

// wallAhead returns the wall clock minus the monotonic clock. The value changes only when the wall clock is adjusted.
func (s *nodeState) wallAhead() time.Duration {
	return time.Duration(s.now().UnixMilli())*time.Millisecond - steady()
}

// clockStepSince returns how far the wall clock has been set forward since v, a snapshot of the node's state, was
// taken. The result is negative if the clock has been set back.
func (s *nodeState) clockStepSince(v *view) time.Duration { return s.wallAhead() - v.wallAhead }

// clockJumped reports whether the wall clock has been set forward or back by more than rescind.MaxClockSkew since v, a
// snapshot of the node's state, was taken.
func (s *nodeState) clockJumped(v *view) bool {
	return s.clockStepSince(v).Abs() > rescind.MaxClockSkew
}

// expiryTime returns the time against which the node judges whether records have expired. The second result says
// whether that time is reliable enough to delete expired records. A standalone node always trusts the time. Any other
// node must have caught up with a member or bootstrapped the cluster, and distrusts the time while most members
// disagree with its clock.
func (s *nodeState) expiryTime() (at rescind.Millis, trusted bool) {
	v := s.latest()
	if v == nil {
		return 0, false
	}
	return v.ExpiryTime, v.ExpiryTrusted
}

// expiryClock returns the expiry clock as a shared log stores it, or the zero Clock and false while it is not trusted.
func (s *nodeState) expiryClock() (c durable.Clock, trusted bool) {
	v := s.latest()
	if v == nil || !v.ExpiryTrusted {
		return c, false
	}
	return durable.Clock{ExpiryTime: v.ExpiryTime, Trials: string(v.ClockTrials.Encode())}, true
}
