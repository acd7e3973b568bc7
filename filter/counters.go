package filter

import "rescind"

// HoldsCounters reports whether any record is a rescind.Counter. It waits for the writers of the shards.
func (s *Set) HoldsCounters() bool {
	for shard := range s.writers {
		w := &s.writers[shard]
		w.mu.Lock()
		n := w.counters
		w.mu.Unlock()
		if n > 0 {
			return true
		}
	}
	return false
}

// counters is the number of records of one shard that hold a rescind.Counter.
type counters int

func (c *counters) add(r rescind.Record, delta counters) {
	if _, ok := r.Counter(); ok {
		*c += delta
	}
}
