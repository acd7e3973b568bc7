package filter

import (
	"encoding/binary"
	"iter"
	"maps"
	"math"
	"slices"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// SumRange returns the sum of the records in g. It uses each shard's precomputed bucket sums, and reads individual
// records in at most two shards, where g begins and ends. Shards are locked one at a time, so concurrent changes
// may or may not be counted.
func (s *Set) SumRange(g recordfmt.Range) (total recordfmt.Sum) {
	for shard := range uint64(numShards) {
		s.sumShard(shard, g, func(_ recordfmt.Bucket, sum recordfmt.Sum) { total = total.Plus(sum) })
	}
	return total
}

// Split divides g into at most n adjacent parts with about equal numbers of records. n must be at least 2. It
// splits at bucket boundaries if several buckets have records, otherwise at shard boundaries, and otherwise between
// records. If g has at least two records, Split returns at least two parts and no part has all records. Otherwise
// it may return one part.
//
// Split reads the same data as SumRange. If all records of g are in one bucket of one shard, it also copies them. That
// takes 32 bytes for each record, for at most 1/256 of the set if digests are random.
func (s *Set) Split(g recordfmt.Range, n int) []recordfmt.Part {
	buckets := sums{}
	for shard := range uint64(numShards) {
		s.sumShard(shard, g, func(b recordfmt.Bucket, sum recordfmt.Sum) { buckets[b] = buckets[b].Plus(sum) })
	}
	if len(buckets) != 1 {
		cells := make([]cell, 0, len(buckets))
		for _, b := range slices.Sorted(maps.Keys(buckets)) {
			cells = append(cells, cell{recordfmt.Bound{Bucket: b}, buckets[b]})
		}
		return group(g, cells, n)
	}
	for b := range buckets {
		return s.splitBucket(g, b, n)
	}
	return nil // not reached
}

// splitBucket is Split for a range in which only one bucket holds records.
func (s *Set) splitBucket(g recordfmt.Range, b recordfmt.Bucket, n int) []recordfmt.Part {
	var cells []cell
	for shard := range uint64(numShards) {
		var sum recordfmt.Sum
		s.sumShard(shard, g, func(at recordfmt.Bucket, part recordfmt.Sum) {
			if at == b {
				sum = sum.Plus(part)
			}
		})
		if sum.Count > 0 {
			cells = append(cells, cell{recordfmt.Bound{Bucket: b, Digest: rescind.Digest{Hi: shard << shardShift}}, sum})
		}
	}
	if len(cells) != 1 {
		return group(g, cells, n)
	}
	records := s.recordsOfShard(cells[0].from.Digest.Hi>>shardShift, g, nil)
	slices.SortFunc(records, byPlace)
	return s.chunk(g, records, n)
}

// cell is a range that group does not divide. It ends where the next cell begins.
type cell struct {
	from recordfmt.Bound
	sum  recordfmt.Sum
}

// group joins neighbouring cells, none of which is empty, into at most n parts. A part ends before the cell that would
// make it larger than its share of the remaining records.
func group(g recordfmt.Range, cells []cell, n int) []recordfmt.Part {
	var rest uint64
	for _, c := range cells {
		rest += c.sum.Count
	}
	parts := make([]recordfmt.Part, 1, n)
	parts[0].Range = g
	for _, c := range cells {
		last := &parts[len(parts)-1]
		due := (rest + uint64(n-len(parts))) / uint64(n-len(parts)+1)
		if last.Sum.Count > 0 && last.Sum.Count+c.sum.Count > due && len(parts) < n {
			rest -= last.Sum.Count
			last.Range.To = c.from
			parts = append(parts, recordfmt.Part{Range: recordfmt.Range{From: c.from, To: g.To}})
			last = &parts[len(parts)-1]
		}
		last.Sum = last.Sum.Plus(c.sum)
	}
	return parts
}

// chunk divides records, which are in order, into at most n parts.
func (s *Set) chunk(g recordfmt.Range, records []rescind.Record, n int) []recordfmt.Part {
	parts := make([]recordfmt.Part, 0, n)
	from := g.From
	size := max(1, (len(records)+n-1)/n)
	for first := 0; first == 0 || first < len(records); first += size {
		last := min(first+size, len(records))
		p := recordfmt.Part{Range: recordfmt.Range{From: from, To: g.To}}
		if last < len(records) {
			p.Range.To = between(recordfmt.PlaceOf(records[last-1]), recordfmt.PlaceOf(records[last]))
		}
		for _, r := range records[first:last] {
			p.Sum = p.Sum.Plus(s.summing.Get().sumOf(r))
		}
		parts, from = append(parts, p), p.Range.To
	}
	return parts
}

// between returns a bound b with low < b <= high that ends in as many zero bytes as possible, because such bounds are
// short on the wire. high must be greater than low.
func between(low, high recordfmt.Bound) recordfmt.Bound {
	if low.Bucket != high.Bucket {
		return recordfmt.Bound{Bucket: high.Bucket}
	}
	var l, h [16]byte
	binary.BigEndian.PutUint64(l[:8], low.Digest.Hi)
	binary.BigEndian.PutUint64(l[8:], low.Digest.Lo)
	binary.BigEndian.PutUint64(h[:8], high.Digest.Hi)
	binary.BigEndian.PutUint64(h[8:], high.Digest.Lo)
	for i := range h {
		if l[i] != h[i] {
			clear(h[i+1:])
			break
		}
	}
	return recordfmt.Bound{Bucket: high.Bucket, Digest: recordfmt.DigestOf(h[:])}
}

// RecordsIn returns the records in g in order. ok is false if there are more than limit. It reads individual
// records only in the shards that have some in g.
func (s *Set) RecordsIn(g recordfmt.Range, limit int) (records []rescind.Record, ok bool) {
	if s.SumRange(g).Count > uint64(limit) {
		return nil, false
	}
	for shard := range uint64(numShards) {
		records = s.recordsOfShard(shard, g, records)
		if len(records) > limit {
			return nil, false // Records have arrived since SumRange.
		}
	}
	slices.SortFunc(records, byPlace)
	return records, true
}

func byPlace(a, b rescind.Record) int { return recordfmt.PlaceOf(a).Compare(recordfmt.PlaceOf(b)) }

// sumShard calls yield with the sums of one shard's records in g, by bucket and in any order. A bucket may come in
// several pieces. sumShard holds the shard's lock meanwhile.
func (s *Set) sumShard(shard uint64, g recordfmt.Range, yield func(recordfmt.Bucket, recordfmt.Sum)) {
	w := &s.writers[shard]
	w.mu.Lock()
	defer w.mu.Unlock()
	for b, sum := range w.sums.within(g) {
		all, some := covers(g, shard, b)
		switch {
		case all:
			yield(b, sum)
		case some:
			var part recordfmt.Sum
			for r := range s.views[shard].Load().within(shard, only(g, b)) {
				part = part.Plus(s.summing.Get().sumOf(r))
			}
			if part.Count > 0 {
				yield(b, part)
			}
		}
	}
}

// recordsOfShard appends the records of one shard that lie in g, in any order.
func (s *Set) recordsOfShard(shard uint64, g recordfmt.Range, records []rescind.Record) []rescind.Record {
	w := &s.writers[shard]
	w.mu.Lock()
	defer w.mu.Unlock()
	for b := range w.sums.within(g) {
		if _, some := covers(g, shard, b); some {
			return slices.AppendSeq(records, s.views[shard].Load().within(shard, g))
		}
	}
	return records
}

// within yields the buckets of one shard that g reaches, in any order.
func (s sums) within(g recordfmt.Range) iter.Seq2[recordfmt.Bucket, recordfmt.Sum] {
	return func(yield func(recordfmt.Bucket, recordfmt.Sum) bool) {
		if !g.From.Less(g.To) {
			return
		}

		// Walk the map or the range, whichever is shorter.
		if uint64(g.To.Bucket)-uint64(g.From.Bucket) >= uint64(len(s)) {
			for b, sum := range s {
				if g.From.Bucket <= b && b <= g.To.Bucket && !yield(b, sum) {
					return
				}
			}
			return
		}
		for b := g.From.Bucket; ; b++ {
			if sum, ok := s[b]; ok && !yield(b, sum) || b == g.To.Bucket {
				return // before the increment, which could wrap round at the last bucket of all
			}
		}
	}
}

// covers reports whether g includes all of the shard's part of bucket b, and whether it includes some of that part.
func covers(g recordfmt.Range, shard uint64, b recordfmt.Bucket) (all, some bool) {
	first := rescind.Digest{Hi: shard << shardShift}
	last := rescind.Digest{Hi: shard<<shardShift | (1<<shardShift - 1), Lo: math.MaxUint64}
	from, to := recordfmt.Bound{Bucket: b, Digest: first}, recordfmt.Bound{Bucket: b, Digest: last}
	all = !from.Less(g.From) && to.Less(g.To)
	return all, !to.Less(g.From) && from.Less(g.To)
}

// only returns the part of g that lies in bucket b.
func only(g recordfmt.Range, b recordfmt.Bucket) recordfmt.Range {
	if g.From.Bucket < b {
		g.From = recordfmt.Bound{Bucket: b}
	}
	if b < g.To.Bucket {
		g.To = recordfmt.Bound{Bucket: b + 1}
	}
	return g
}

// within yields the records of v that lie in g, in any order. Only the writer
// may call it.
func (v *view) within(shard uint64, g recordfmt.Range) iter.Seq[rescind.Record] {
	return func(yield func(rescind.Record) bool) {
		for r := range v.narrow.within(shard, g) {
			if !yield(r) {
				return
			}
		}
		v.wide.within(shard, g)(yield)
	}
}

// within yields the records of t that lie in g. If g lies in one bucket, it reads only the slots in which g's digests
// can be.
func (t *table) within(shard uint64, g recordfmt.Range) iter.Seq[rescind.Record] {
	return func(yield func(rescind.Record) bool) {
		if len(t.keys) == 0 {
			return
		}
		first, last := 0, len(t.keys)
		oneBucket := g == only(g, g.From.Bucket)
		if oneBucket && g.From.Digest.Hi>>shardShift == shard {
			first = t.home(g.From.Digest.Hi) // A record is in its home slot or a later one.
		}
		if oneBucket && g.From.Bucket == g.To.Bucket && g.To.Digest.Hi>>shardShift == shard {
			last = t.home(g.To.Digest.Hi)
		}

		// Probing may have moved a record beyond last, but not past an empty slot.
		for i := first; i < len(t.keys) && (i <= last || t.keys[i].low != 0); i++ {
			if t.keys[i].low == 0 {
				continue
			}
			if r := t.record(shard, i); g.Holds(r) && !yield(r) {
				return
			}
		}
	}
}
