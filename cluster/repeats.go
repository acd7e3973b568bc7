package cluster

import (
	"slices"
	"sync"

	"rescind"
	"rescind/gossip"
)

// Each of the two maps in a dedupCache holds at most this many records, and about this many acknowledgements. In a
// large fleet, one record can have thousands.
const (
	dedupGeneration = 1 << 14
	maxDedupAcks    = 1 << 18
)

// dedupCache remembers the most recent revocations that this node has stored, whom their calls waited for, and which
// peers acknowledged them. A repeated request for the same record can then be answered without a write, if the earlier
// call waited for everything that the new one requires. A record that has changed, or that has left the cache, is
// written again. The zero value is ready for concurrent use.
type dedupCache struct {
	mu sync.Mutex

	// lastLocal is the highest sequence number of a record that a call has stored with rescind.AckLocal, or as a row of
	// an import.
	//
	// A logout with several records stores all but its last in one of these ways, and waits for the peers only at the
	// last. If that last record is a repeat, its cached sequence number can be lower than those of the other records.
	// The repeat must therefore wait for acknowledgements up to lastLocal.
	lastLocal uint64

	// The cache consists of two maps (generations). When the recent one is full, the older one is dropped as a whole.
	// Deleting entries one by one would leave tombstones in a Go map, which would double its size after some days.
	recent, older map[rescind.Digest]dedupEntry
	recentAcks    int // This many acknowledgements have gone into recent.
}

// dedupEntry describes the latest call that has stored a record. Its slices are immutable.
type dedupEntry struct {
	record   rescind.Record
	seq      uint64            // The call waited for this node's records up to this sequence number.
	awaited  parties           // The call waited for these.
	origins  []gossip.Origin   // The peers that acknowledged the record, sorted.
	by       []rescind.NodeAck // Their acknowledgements.
	inMemory int               // How many of those peers have no storage.
	writes   int               // How many calls have stored the record or waited for it.
}

// remember caches a stored record together with the acknowledgements that w has collected.
func (c *dedupCache) remember(record rescind.Record, w *ackWaiter) {
	w.mu.Lock()
	entry := dedupEntry{
		record:   record,
		seq:      w.seq,
		awaited:  w.awaits,
		origins:  slices.Clone(w.origins),
		by:       slices.Clone(w.by),
		inMemory: w.inMemory,
		writes:   1,
	}
	w.mu.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	if earlier, ok := c.findLocked(record); ok {
		entry.writes += earlier.writes
	}
	if c.recent == nil || len(c.recent) == dedupGeneration || c.recentAcks >= maxDedupAcks {
		c.recent, c.older = map[rescind.Digest]dedupEntry{}, c.recent
		c.recentAcks = 0
	}
	c.recentAcks += len(entry.by)
	c.recent[record.Digest] = entry
}

func (c *dedupCache) findLocked(record rescind.Record) (dedupEntry, bool) {
	entry, ok := c.recent[record.Digest]
	if !ok {
		entry, ok = c.older[record.Digest]
	}
	return entry, ok && entry.record == record
}

// maxWrites is how often one record is written because it lacks acknowledgements. Writing it again helps, because a new
// write reaches the peers sooner than a repair does. The limit is needed because anyone with a token can ask for more
// acknowledgements than there are nodes, and each write lengthens a shared log.
const maxWrites = 3

// find returns the entry of the record, and the cache's lastLocal.
func (c *dedupCache) find(record rescind.Record) (entry dedupEntry, lastLocal uint64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	entry, ok = c.findLocked(record)
	return entry, c.lastLocal, ok
}

// noteLocal raises lastLocal to seq. It is for a call that has stored its record without waiting for the peers.
func (c *dedupCache) noteLocal(seq uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastLocal = max(c.lastLocal, seq)
}

// leaseParties are the parties that are certain to enforce a record once a write has waited for them, whether they have
// answered or not. A repeat of that write need not wait for them again. For the other parties, a repeat counts the
// acknowledgements again.
const leaseParties = registeredReplicas | ownFollowers

// fulfils reports whether the earlier call has met the requirements of the new waiter w. It copies that call's
// acknowledgements into w, even if they are too few.
func (e dedupEntry) fulfils(w *ackWaiter) bool {
	if lacking := w.awaits & leaseParties &^ e.awaited; lacking != 0 {
		return false
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.pending &^= leaseParties
	w.seq, w.inMemory = e.seq, e.inMemory
	w.origins, w.by = e.origins, e.by
	for _, o := range e.origins {
		delete(w.missing, o)
	}
	return w.isComplete()
}
