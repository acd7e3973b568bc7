// Package acks matches what becomes durable here and on other nodes with the calls that wait
// for it.
//
// It guarantees that a call is told of other nodes only once the revocation is on this node's
// disk, and that memory for members which come and go is bounded.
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

// ackWaiter is one call of Revoke that waits.
type ackWaiter struct {
	start time.Time
	Need  func(*ackWaiter) bool

	Stored    chan struct{} // closed when the record is on this node's disk
	Confirmed chan struct{} // closed when enough others have it; read it only once Stored is closed

	Mu      sync.Mutex
	Seq     uint64
	done    bool // confirmed is closed
	By      []rescind.NodeAck
	Origins []gossip.Origin // of by
	Missing map[gossip.Origin]string
	Named   bool // missing are named members, met or not
}

// newAckWaiter returns a call that began at start and waits as ack says. listed are the members
// that count.
func newAckWaiter(start time.Time, ack rescind.Ack, listed map[gossip.Origin]string) *ackWaiter {
	w := &ackWaiter{start: start, Stored: make(chan struct{}), Missing: listed}
	others := len(listed)
	switch ack {
	case rescind.AckAll:
		w.Need = func(w *ackWaiter) bool { return len(w.Missing) == 0 }
	case rescind.AckMajority:
		// Only the members of which it must be more than half count, and not
		// one that has joined since.
		w.Need = func(w *ackWaiter) bool { return others-len(w.Missing) >= (others+1)/2 }
	case rescind.AckLocal:
		w.Need = func(*ackWaiter) bool { return true }
	default:
		w.Need = func(w *ackWaiter) bool { return len(w.By) >= int(ack) }
	}
	return w
}

// settle closes confirmed once enough have acknowledged. The caller holds mu.
func (w *ackWaiter) settle() {
	if !w.done && w.Need(w) {
		w.done = true
		close(w.Confirmed)
	}
}

// Number returns the number of the record in this node's stream, or 0 if it has
// none yet.
func (w *ackWaiter) Number() uint64 {
	w.Mu.Lock()
	defer w.Mu.Unlock()
	return w.Seq
}

// Receipt says who has acknowledged so far, and who has not.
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

// ackTracker matches what becomes durable here and elsewhere with the calls
// that wait for it, and measures the propagation delay on this node's clock.
type ackTracker struct {
	mu      sync.Mutex
	unsaved []*ackWaiter // in the order of their numbers
	waiting map[*ackWaiter]bool

	// started holds when Revoke was called for the last of our numbers, at the
	// number modulo its length; measured is up to which number each peer's
	// acknowledgements have been counted.
	started  [1 << 14]time.Time
	last     uint64
	measured map[gossip.Origin]uint64
	windows  map[gossip.Origin]*telemetry.Histogram // of each of measured, at most maxWindows
}

// ackWindowBounds are the buckets of the propagation delay: from well below a
// LAN's round trip to where something is broken.
var ackWindowBounds = []time.Duration{
	100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond,
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond,
	10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond,
	100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 10 * time.Second,
}

// maxAckWindows bounds the memory of the windows by peer: 200 bytes each.
const maxAckWindows = 256

// Enter registers a waiter under its number.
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

// Durable tells that numbers up to seq are on this node's disk.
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

// Again looks whether calls that wait have what they need, because that has changed.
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

// Acked tells that a peer has committed numbers up to a.Seq.
func (t *ackTracker) Acked(a gossip.PeerAck, window *telemetry.Histogram) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := time.Now()
	for _, w := range t.unsaved {
		w.acked(a, now) // faster than our own disk
	}
	for w := range t.waiting {
		if w.acked(a, now) {
			delete(t.waiting, w)
		}
	}
	t.measure(a, now, window)
}

// Meet begins to measure members that are new: what was revoked before a
// member was there is a backlog and not a window.
func (t *ackTracker) Meet(members []gossip.Member) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.measured == nil {
		t.measured = map[gossip.Origin]uint64{}
	}
	for _, m := range members {
		if _, met := t.measured[m.Origin]; !met {
			t.measured[m.Origin] = t.last
			t.windowOf(m.Origin) // so that it shows from the start
		}
	}
	if max(len(t.windows), len(t.measured)) > len(members) {
		t.forget(members)
	}
}

// forget drops what is measured of members that are no longer listed: in a cluster
// whose pods come and go they would become many. The caller holds mu.
func (t *ackTracker) forget(members []gossip.Member) {
	listed := make(map[gossip.Origin]bool, len(members))
	for _, m := range members {
		listed[m.Origin] = true
	}
	gone := func(o gossip.Origin) bool { return !listed[o] }
	maps.DeleteFunc(t.windows, func(o gossip.Origin, _ *telemetry.Histogram) bool { return gone(o) })
	maps.DeleteFunc(t.measured, func(o gossip.Origin, _ uint64) bool { return gone(o) })
}

// measure counts a peer's window for each of our revocations.
func (t *ackTracker) measure(a gossip.PeerAck, now time.Time, window *telemetry.Histogram) {
	from, met := t.measured[a.Origin]
	if !met {
		return // it is not listed, or not yet: what it acknowledges is a backlog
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

// windowOf returns where a peer's window is counted, or nil if there are too
// many. The caller holds mu.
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

// WindowsOf returns the window of each peer.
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
	default: // confirmed is closed after stored, by durable
	}
	return w.done
}

// Leave removes a waiter that has given up.
func (t *ackTracker) Leave(w *ackWaiter) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.waiting, w)
	w.Mu.Lock()
	defer w.Mu.Unlock()
	w.done = true // durable must not let it wait
}
