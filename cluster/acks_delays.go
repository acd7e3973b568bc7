package cluster

import (
	"maps"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/base/telemetry"
)

// This file has the part of ackTracker that measures the propagation delay: the time from a call of Revoke to a peer's
// acknowledgement. No measurement influences when a write is confirmed.

// ackWindowBounds are the histogram buckets for the propagation delay. They range from well below a LAN round trip
// to delays that indicate a fault.
var ackWindowBounds = []time.Duration{
	100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond,
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond,
	10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond,
	100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 10 * time.Second,
}

// maxAckWindows limits the number of per-peer histograms, which take 200 bytes each.
const maxAckWindows = 256

// Meet starts measuring the propagation delay to each member that is new in the list. Records from before a member
// joined are not measured, because their delay would reflect the member's initial catch-up rather than normal
// replication.
func (t *ackTracker) Meet(members []gossip.Member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.measured == nil {
		t.measured = map[gossip.Origin]uint64{}
	}
	for _, m := range members {
		if _, met := t.measured[m.Origin]; !met {
			t.measured[m.Origin] = t.last
			t.histogramOf(m.Origin) // create the histogram now, so that Status shows it before the first sample
		}
	}
	if max(len(t.windows), len(t.measured), len(t.latest)) > len(members) {
		t.forget(members)
	}
}

// forget drops the measurements of removed members, which would otherwise accumulate as pods come and go. The
// caller holds t.mu.
func (t *ackTracker) forget(members []gossip.Member) {
	listed := make(map[gossip.Origin]bool, len(members))
	for _, m := range members {
		listed[m.Origin] = true
	}
	gone := func(o gossip.Origin) bool { return !listed[o] }
	maps.DeleteFunc(t.windows, func(o gossip.Origin, _ *telemetry.Histogram) bool { return gone(o) })
	maps.DeleteFunc(t.latest, func(o gossip.Origin, _ gossip.PeerAck) bool { return gone(o) })
	maps.DeleteFunc(t.measured, func(o gossip.Origin, _ uint64) bool { return gone(o) })
}

// measure records one delay sample for each revocation that the peer has newly acknowledged.
func (t *ackTracker) measure(a gossip.PeerAck, now time.Time, window *telemetry.Histogram) {
	from, met := t.measured[a.Origin]
	if !met {
		return // the peer is not a listed member, so its delay is not measured
	}
	t.measured[a.Origin] = max(from, a.Seq)
	if oldest := t.last - min(t.last, uint64(len(t.started))); from < oldest {
		from = oldest
	}
	if from >= a.Seq || a.Unasked {
		return
	}
	own := t.histogramOf(a.Origin)
	for seq := from + 1; seq <= a.Seq; seq++ {
		started := t.started[seq%uint64(len(t.started))]
		if started.IsZero() {
			continue
		}
		d := now.Sub(started)
		window.Observe(d)
		if own != nil {
			own.Observe(d)
		}
	}
}

// histogramOf returns the histogram for a peer, creating it if necessary. It returns nil if the limit on histograms
// has been reached. The caller holds t.mu.
func (t *ackTracker) histogramOf(o gossip.Origin) *telemetry.Histogram {
	if h := t.windows[o]; h != nil || len(t.windows) >= maxAckWindows {
		return h
	}
	if t.windows == nil {
		t.windows = map[gossip.Origin]*telemetry.Histogram{}
	}
	h := telemetry.NewHistogram(ackWindowBounds)
	t.windows[o] = h
	return h
}

// WindowsOf returns a snapshot of each peer's propagation delays.
func (t *ackTracker) WindowsOf() map[gossip.Origin]rescind.Histogram {
	t.mu.Lock()
	defer t.mu.Unlock()
	windows := make(map[gossip.Origin]rescind.Histogram, len(t.windows))
	for o, h := range t.windows {
		windows[o] = h.Snapshot()
	}
	return windows
}
