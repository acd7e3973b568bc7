package engine

import (
	"slices"
	"sync"

	"rescind"
	"rescind/gossip"
)

// dedupGeneration is the capacity of each of the two maps in a dedupCache.
const dedupGeneration = 1 << 14

// dedupCache remembers the most recent revocations that this node has stored, and which peers acknowledged them. A
// repeated request for the same record can then be answered without a write. A record that has changed, or that has
// left the cache, is written again. The zero value is ready for concurrent use.
type dedupCache struct {
	mu sync.Mutex

	// The cache consists of two maps (generations). When the recent one is full, the older one is dropped as a whole.
	// Deleting entries one by one would leave tombstones in a Go map, which would double its size after some days.
	recent, older map[rescind.Digest]dedupEntry
}

type dedupEntry struct {
	record   rescind.Record
	seq      uint64            // The sequence number that this node gave the record.
	origins  []gossip.Origin   // The peers that acknowledged the record.
	by       []rescind.NodeAck // by[i] is the acknowledgement from the peer origins[i].
	inMemory int               // How many of those peers have no storage.
	writes   int               // How many calls have stored the record or waited for it.
}

// remember caches a stored record together with the acknowledgements that w has collected.
func (c *dedupCache) remember(record rescind.Record, w *ackWaiter) {
	w.mu.Lock()
	entry := dedupEntry{
		record:   record,
		seq:      w.seq,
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
	if c.recent == nil || len(c.recent) == dedupGeneration {
		c.recent, c.older = map[rescind.Digest]dedupEntry{}, c.recent
	}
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

// writtenEnough reports whether the record has been written maxWrites times, and returns its sequence number.
func (c *dedupCache) writtenEnough(record rescind.Record) (seq uint64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	entry, ok := c.findLocked(record)
	return entry.seq, ok && entry.writes >= maxWrites
}

// satisfies reports whether earlier writes of the record have fulfilled the plan of the waiter w. As a side effect, it
// copies any cached acknowledgements into w, even if they are too few.
func (c *dedupCache) satisfies(record rescind.Record, w *ackWaiter) bool {
	c.mu.Lock()
	entry, ok := c.findLocked(record)
	c.mu.Unlock()
	if !ok {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seq, w.inMemory = entry.seq, entry.inMemory
	w.origins, w.by = slices.Clone(entry.origins), slices.Clone(entry.by)
	for _, o := range entry.origins {
		delete(w.missing, o)
	}
	w.pending &^= registeredReplicas
	return w.isComplete()
}
