package cluster

import (
	"maps"
	"slices"
	"sync"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/telemetry"
)

// ackWaiter tracks one call of Revoke until its record is durable on enough nodes.
type ackWaiter struct {
	start time.Time
	Need  func(*ackWaiter) bool

	Stored    chan struct{} // closed when the record is on this node's disk
	Confirmed chan struct{} // closed when enough peers have the record; read it only once Stored is closed

	Mu      sync.Mutex
	Seq     uint64
	done    bool // Confirmed is closed, or the caller has given up
	By      []rescind.NodeAck
	Origins []gossip.Origin // the origin of each entry in By
	Missing map[gossip.Origin]string
	Named   bool // Missing lists named members, whose origins may still be unknown
}

// newAckWaiter returns a waiter for a call that began at start and requires ack. listed maps the other current
// members to their names.
func newAckWaiter(start time.Time, ack rescind.Ack, listed map[gossip.Origin]string) *ackWaiter {
	w := &ackWaiter{start: start, Stored: make(chan struct{}), Missing: listed}
	others := len(listed)
	switch ack {
	case rescind.AckAll:
		w.Need = func(w *ackWaiter) bool { return len(w.Missing) == 0 }
	case rescind.AckMajority:
		// Only members that were listed when the call began count towards the majority.
		w.Need = func(w *ackWaiter) bool { return others-len(w.Missing) >= (others+1)/2 }
	case rescind.AckLocal:
		w.Need = func(*ackWaiter) bool { return true }
	default:
		w.Need = func(w *ackWaiter) bool { return len(w.By) >= int(ack) }
	}
	return w
}

// settle closes Confirmed once enough peers have acknowledged. The caller holds w.Mu.
func (w *ackWaiter) settle() {
	if !w.done && w.Need(w) {
		w.done = true
		close(w.Confirmed)
	}
}

// Number returns the record's sequence number in this node's stream, or 0 if it has none yet.
func (w *ackWaiter) Number() uint64 {
	w.Mu.Lock()
	defer w.Mu.Unlock()
	return w.Seq
}

// Receipt lists the peers that have acknowledged so far, and those that have not.
func (w *ackWaiter) Receipt() rescind.Receipt {
	w.Mu.Lock()
	defer w.Mu.Unlock()
	r := rescind.Receipt{Acknowledged: slices.Clone(w.By)}
	for _, name := range w.Missing {
		r.Missing = append(r.Missing, name)
	}
	slices.Sort(r.Missing)
	return r
}

// ackTracker wakes the callers of Revoke as their records become durable on this node and on peers. It also
// measures the propagation delay, using only this node's clock.
//
// A waiter is never confirmed before its record is on this node's disk. Measurements of removed members are
// dropped, so memory stays bounded as members come and go.
type ackTracker struct {
	mu      sync.Mutex
	unsaved []*ackWaiter // waiters whose records are not on this node's disk yet, by sequence number
	waiting map[*ackWaiter]bool

	// started is a ring buffer, indexed by sequence number, of the times at which recent calls of Revoke began.
	// last is the latest sequence number. measured holds, for each peer, the highest sequence number whose delay
	// has been recorded.
	started  [1 << 14]time.Time
	last     uint64
	measured map[gossip.Origin]uint64
	windows  map[gossip.Origin]*telemetry.Histogram // each peer's delays; at most maxAckWindows entries
}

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

// Enter registers a waiter for the record with sequence number seq.
func (t *ackTracker) Enter(w *ackWaiter, seq uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	w.Mu.Lock()
	w.Seq = seq
	w.Mu.Unlock()
	t.unsaved = append(t.unsaved, w)
	t.started[seq%uint64(len(t.started))] = w.start
	t.last = seq
}

// Durable records that all sequence numbers up to seq are on this node's disk, and wakes their waiters.
func (t *ackTracker) Durable(seq uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	i := 0
	for ; i < len(t.unsaved) && t.unsaved[i].Seq <= seq; i++ {
		w := t.unsaved[i]
		w.Mu.Lock()
		if w.done = w.done || w.Need(w); w.done {
			w.Confirmed = w.Stored
		} else {
			if t.waiting == nil {
				t.waiting = map[*ackWaiter]bool{}
			}
			t.waiting[w], w.Confirmed = true, make(chan struct{})
		}
		w.Mu.Unlock()
		close(w.Stored)
	}
	t.unsaved = slices.Delete(t.unsaved, 0, i)
}

// Again re-evaluates all waiters. Call it when the set of acknowledgements that they need may have changed.
func (t *ackTracker) Again() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for w := range t.waiting {
		w.Mu.Lock()
		if w.settle(); w.done {
			delete(t.waiting, w)
		}
		w.Mu.Unlock()
	}
}

// Acked records that a peer has committed all sequence numbers up to a.Seq, and adds their delays to window.
func (t *ackTracker) Acked(a gossip.PeerAck, window *telemetry.Histogram) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	for _, w := range t.unsaved {
		w.acked(a, now) // the peer was faster than this node's disk
	}
	for w := range t.waiting {
		if w.acked(a, now) {
			delete(t.waiting, w)
		}
	}
	t.measure(a, now, window)
}

// Meet starts measuring the propagation delay of new members. It skips records from before a member joined, because
// their delay would measure catch-up rather than propagation.
func (t *ackTracker) Meet(members []gossip.Member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.measured == nil {
		t.measured = map[gossip.Origin]uint64{}
	}
	for _, m := range members {
		if _, met := t.measured[m.Origin]; !met {
			t.measured[m.Origin] = t.last
			t.windowOf(m.Origin) // create the histogram now, so that status shows it
		}
	}
	if max(len(t.windows), len(t.measured)) > len(members) {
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
	if from >= a.Seq {
		return
	}
	own := t.windowOf(a.Origin)
	for seq := from + 1; seq <= a.Seq; seq++ {
		d := now.Sub(t.started[seq%uint64(len(t.started))])
		window.Observe(d)
		if own != nil {
			own.Observe(d)
		}
	}
}

// windowOf returns the histogram for a peer, creating it if necessary. It returns nil if the limit on histograms
// has been reached. The caller holds t.mu.
func (t *ackTracker) windowOf(o gossip.Origin) *telemetry.Histogram {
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

func (w *ackWaiter) acked(a gossip.PeerAck, now time.Time) (done bool) {
	w.Mu.Lock()
	defer w.Mu.Unlock()
	if a.Seq < w.Seq || slices.Contains(w.Origins, a.Origin) {
		return w.done
	}
	w.Origins = append(w.Origins, a.Origin)
	w.By = append(w.By, rescind.NodeAck{Node: a.Name, After: now.Sub(w.start)})
	delete(w.Missing, a.Origin)
	if w.Named {
		maps.DeleteFunc(w.Missing, func(_ gossip.Origin, name string) bool { return name == a.Name })
	}
	select {
	case <-w.Stored:
		w.settle()
	default: // the record is not on this node's disk yet; Durable will confirm it
	}
	return w.done
}

// Leave removes a waiter whose caller has given up.
func (t *ackTracker) Leave(w *ackWaiter) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.waiting, w)
	w.Mu.Lock()
	defer w.Mu.Unlock()
	w.done = true // prevents Durable from adding it to t.waiting
}
