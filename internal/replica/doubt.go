package replica

import (
	"sync"
	"time"

	"rescind"
)

// DoubtAfter is the staleness beyond which a node doubts that arriving records are durable.
// A healthy node is less than half a second behind.
const DoubtAfter = 1500 * time.Millisecond

// doubted holds the digests of records that arrived from other nodes during an outage. The nodes
// that accepted those records may have been unable to make them durable, and a load balancer can
// send the retry of such a logout here. doubted holds at most maxFailed digests.
type doubted struct {
	mu      sync.Mutex
	digests map[rescind.Digest]struct{}
}

func (d *doubted) add(digest rescind.Digest) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.digests == nil {
		d.digests = make(map[rescind.Digest]struct{})
	}
	if len(d.digests) < maxFailed {
		d.digests[digest] = struct{}{}
	}
}

func (d *doubted) has(digest rescind.Digest) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, found := d.digests[digest]
	return found
}

func (d *doubted) remove(digest rescind.Digest) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.digests, digest)
}

func (d *doubted) clear() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.digests = nil
}

// inOutage reports whether the node is ready, but cannot assume that arriving records are durable, because
// it is stale or the shared store is failing.
func (r *Replica) inOutage() bool {
	return r.ready() && (!r.FreshWithin(DoubtAfter) || r.storeFailing != nil && r.storeFailing())
}
