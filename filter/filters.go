package filter

import "rescind"

// mayHold reports whether the set may hold a record whose digest or identifier has the hash h.
func (s *Set) mayHold(h uint128) bool { return s.filters[h.hi>>shardShift].Load().mayHold(h) }

// mayHoldEach returns the subset of scopes for which mayHold is true. The parameter scopes and the result are bit sets.
// hashes[i] belongs to scope i+1.
func (s *Set) mayHoldEach(hashes []uint128, scopes uint64) (maybe uint64) {
	for i, h := range hashes {
		if scope := uint64(2) << i; scopes&scope != 0 && s.mayHold(h) {
			maybe |= scope
		}
	}
	return maybe
}

// addToFilter adds a digest to the filter of its shard. The caller holds the shard's lock and has inserted the record
// into the published view.
func (s *Set) addToFilter(d rescind.Digest) {
	shard := d.Hi >> shardShift
	f := s.filters[shard].Load()
	if f == matchAll {
		return
	}
	w, h := &s.writers[shard], uint128{d.Hi, d.Lo}
	f.addRecent(h)
	w.recent = append(w.recent, h)
	if len(w.recent) == len(f.recent) {
		s.publishFilter(shard, f.with(w.recent))
		w.recent = w.recent[:0]
	}
}

// rebuildFilter replaces the filter of a shard with one that is built from the shard's tables. The caller holds the
// shard's lock.
func (s *Set) rebuildFilter(shard uint64) {
	if s.loading.Load() {
		return
	}
	f := newShardFilter(s.views[shard].Load())
	s.publishFilter(shard, f)
	s.writers[shard].recent = make([]uint128, 0, len(f.recent))
}

// publishFilter makes f the filter of a shard. The caller holds the shard's lock.
func (s *Set) publishFilter(shard uint64, f *shardFilter) {
	old := s.filters[shard].Swap(f)
	s.counts.bytes.Add(int64(f.bytes() - old.bytes()))
	s.filterBits.Add(int64(f.size() - old.size()))
	s.filterOnes.Add(int64(f.ones - old.ones))
}

// buildMissingFilters builds the filters that a bulk load left out, shard by shard, until it has covered the given
// number of records or no filter is missing.
func (s *Set) buildMissingFilters(records int) {
	for records > 0 && !s.loading.Load() && s.nextToBuild.Load() < numShards {
		if shard := s.nextToBuild.Add(1) - 1; shard < numShards {
			records -= s.buildIfMissing(shard)
		}
	}
}

// buildIfMissing builds the filter of a shard that has none, and returns the number of records in the new filter. It
// returns 0 if the shard already has a filter.
func (s *Set) buildIfMissing(shard uint64) int {
	w := &s.writers[shard]
	w.mu.Lock()
	defer w.mu.Unlock()
	if s.filters[shard].Load() != matchAll {
		return 0
	}
	s.rebuildFilter(shard)
	v := s.views[shard].Load()
	return v.narrow.used + v.wide.used
}
