package cluster

import (
	"slices"
	"sync"

	"rescind"
	"rescind/gossip"
)

// maxRepeats is how many of the latest revocations are remembered at least. At most it is twice as many.
const maxRepeats = 1 << 14

// repeats remembers which revocations are durable on this node, and who else has
// acknowledged them: the same one again needs no record of its own, and costs no
// write. A revocation that is forgotten here, or whose record has changed since, is
// made durable anew.
type repeats struct {
	mu sync.Mutex

	// Entries go a generation at a time. A map from which they go one by one keeps their tombstones, and
	// doubles for them after days.
	recent, older map[rescind.Digest]repeat
}

type repeat struct {
	record  rescind.Record
	seq     uint64 // in this node's stream
	origins []gossip.Origin
	by      []rescind.NodeAck // of origins
}

// remember keeps what w has come to. Its record is on this node's disk.
func (r *repeats) remember(record rescind.Record, w *ackWaiter) {
	w.Mu.Lock()
	one := repeat{record, w.Seq, slices.Clone(w.Origins), slices.Clone(w.By)}
	w.Mu.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.recent == nil || len(r.recent) == maxRepeats {
		r.recent, r.older = map[rescind.Digest]repeat{}, r.recent
	}
	r.recent[record.Digest] = one
}

// answers reports whether record is durable, and acknowledged by all whom w needs
// now; w then says by whom.
func (r *repeats) answers(record rescind.Record, w *ackWaiter) bool {
	r.mu.Lock()
	one, ok := r.recent[record.Digest]
	if !ok {
		one, ok = r.older[record.Digest]
	}
	r.mu.Unlock()
	if !ok || one.record != record {
		return false
	}
	w.Mu.Lock()
	defer w.Mu.Unlock()
	w.Seq, w.Origins, w.By = one.seq, slices.Clone(one.origins), slices.Clone(one.by)
	for _, o := range one.origins {
		delete(w.Missing, o)
	}
	return w.Need(w)
}
