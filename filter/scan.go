package filter

import (
	"math/bits"
	"slices"

	"rescind"
)

// Scan returns a batch of records starting at the cursor from, and the cursor for the next batch. done is true if
// there are no more records. The first cursor is the zero digest, and cursors are valid for any Set. A batch has at
// most limit records, unless more than that share the second half of their digest.
//
// A series of scans returns every record that is in the set throughout, and may miss records that are added
// meanwhile. Every batch starts with the withdrawals, because a new withdrawal may lie in a part that was already
// scanned and cause records in the remaining part to be dropped.
//
// Scan proceeds by the first byte of the digest and then by its second half, not in digest order. Tables are laid
// out in digest order, so inserting records in that order would crowd one end of a table and make each insertion
// probe all earlier records.
func (s *Set) Scan(from rescind.Digest, limit int) (records []rescind.Record, next rescind.Digest, done bool) {
	withdrawals := s.Withdrawals()
	records, limit = withdrawals, max(limit-len(withdrawals), (limit+1)/2)
	lo := from.Lo
	for shard := from.Hi >> shardShift; shard < numShards; shard, lo = shard+1, 0 {
		part, upTo, complete := s.scanShard(shard, lo, limit-(len(records)-len(withdrawals)),
			len(records) == len(withdrawals))
		if len(records) == 0 {
			records = part
		} else {
			records = append(records, part...)
		}
		if !complete {
			return records, rescind.Digest{Hi: shard << shardShift, Lo: upTo}, false
		}
	}
	return records, rescind.Digest{}, true
}

// scanShard returns the records of one shard whose Digest.Lo is at least from. If there are at most limit, it returns
// them all, and complete is true. Otherwise upTo is the value at which the next batch continues: if partly is set,
// scanShard returns the records below upTo, and if not, it returns none.
func (s *Set) scanShard(shard, from uint64, limit int, partly bool) (
	records []rescind.Record, upTo uint64, complete bool,
) {
	w := &s.writers[shard]
	w.mu.Lock()
	defer w.mu.Unlock()
	v := s.views[shard].Load()

	// Count the records from the cursor on, and find the greatest Digest.Lo. The borrow of a subtraction replaces a
	// comparison, whose branch would be mispredicted half of the time.
	rest, last := 0, uint64(0)
	for _, keys := range [][]slot{v.narrow.keys, v.wide.keys} {
		for _, k := range keys {
			_, isBefore := bits.Sub64(k.low, max(from, 1), 0)
			rest += 1 - int(isBefore)
			last = max(last, k.low)
		}
	}
	if rest <= limit {
		return v.between(shard, from, last, rest, nil), 0, true
	}
	if !partly {
		return nil, from, false
	}
	// Choose an upper bound that yields between 1 and limit records. Digests are random, so the first guess nearly always
	// does. Otherwise search by bisection: no record lies below empty, and too many lie up to full.
	empty, full := from, last
	to := from + share(last-from, limit, rest)
	for {
		records = v.between(shard, from, to, limit+1, records[:0])
		switch {
		case len(records) > limit && to > empty:
			full = to
		case len(records) == 0 && to < full:
			empty = to + 1
		case len(records) > limit: // they all share one second half
			return v.between(shard, from, to, rest, records[:0]), to + 1, false
		default:
			return records, to + 1, false
		}
		to = empty + (full-empty)/2
	}
}

// between appends at most limit records whose Digest.Lo lies in [from, to].
func (v *view) between(shard, from, to uint64, limit int, records []rescind.Record) []rescind.Record {
	records, from = slices.Grow(records, limit), max(from, 1) // 0 is an empty slot
	for _, t := range []*table{&v.narrow, &v.wide} {
		for i, k := range t.keys {
			if k.low-from <= to-from && from <= to && len(records) < limit {
				records = append(records, t.record(shard, i))
			}
		}
	}
	return records
}

// share returns nine tenths of width*limit/of, without an overflow.
func share(width uint64, limit, of int) uint64 {
	hi, lo := bits.Mul64(width, uint64(limit)*9/10)
	part, _ := bits.Div64(hi, lo, uint64(of))
	return part
}
