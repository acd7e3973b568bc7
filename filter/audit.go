package filter

import (
	"maps"
)

// Audit counts the sums of one shard anew from its records and reports whether
// they are what was kept; if not, memory has failed or the code is wrong, and
// from now on the sums say what is really there, so that a comparison with
// another set shows what is missing. What the Bloom filter has lost is put back.
// turn selects the shard, as for Sweep.
func (s *Set) Audit(turn uint64) bool {
	shard := turn % numShards
	w := &s.writers[shard]
	w.mu.Lock()
	defer w.mu.Unlock()
	found, sound := newTally(), true
	for r := range s.views[shard].Load().all(shard) {
		found.add(s.summing, r)
		if s.filter.Load().mayHold(uint128{r.Digest.Hi, r.Digest.Lo}) == 0 {
			s.remember(r.Digest)
			s.census.quietAdded.Add(1) // a check may have taken it for absent
			sound = false
		}
	}
	sound = sound && maps.Equal(found.sums, w.sums)
	w.tally = found
	return sound
}
