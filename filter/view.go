package filter

import (
	"iter"
	"math"

	"rescind"
)

// view holds the tables of one shard. The writer inserts concurrently with readers. A record never moves within a view
// and is never deleted from it; a rebuild creates a new view instead.
type view struct{ narrow, wide table }

const (
	// growth is the ratio between successive capacities of a table. Each shard's series of capacities is offset by a
	// different fraction of one such step. Shards therefore grow at different times, and the set's memory rises smoothly.
	growth = 1.25

	minCapacity = 8
)

// capacityFor returns the capacity for a table of the given shard that must hold n records.
func capacityFor(shard uint64, n int) int {
	if n == 0 {
		return 0
	}
	phase := float64(shard) / numShards
	step := math.Ceil(math.Log(float64(n)/minCapacity)/math.Log(growth) - phase)
	return max(n, int(minCapacity*math.Pow(growth, max(step, 0)+phase)))
}

// emptyView is the view of every shard that holds nothing.
var emptyView = new(view)

// newView returns a view of records.
func newView(shard uint64, records iter.Seq[rescind.Record]) *view {
	var n need
	for r := range records {
		n = n.and(r)
	}
	if n == (need{}) {
		return emptyView
	}
	narrow, wide := capacityFor(shard, n.narrow), capacityFor(shard, n.wide)
	for spill := minSpill; ; spill *= 2 {
		v := &view{narrow: newNarrow(narrow, spill), wide: newWide(wide, spill)}
		if v.insertAll(records) {
			return v
		}
		// The last slots are crowded, by chance or by an attacker who knows the key.
	}
}

// find returns the table and the slot that hold d.
func (v *view) find(d rescind.Digest) (*table, int, bool) {
	if i, ok := v.narrow.find(d); ok {
		return &v.narrow, i, true
	}
	i, ok := v.wide.find(d)
	return &v.wide, i, ok
}

// insert adds a record that v does not hold. It reports false if v must be
// rebuilt for it.
func (v *view) insert(r rescind.Record) bool {
	t := &v.wide
	if isNarrow(r) {
		t = &v.narrow
	}
	return t.insert(r)
}

func (v *view) insertAll(records iter.Seq[rescind.Record]) bool {
	for r := range records {
		if !v.insert(r) {
			return false
		}
	}
	return true
}

// all yields the records, those of each table nearly in the order of their
// digests. Only the writer may call it.
func (v *view) all(shard uint64) iter.Seq[rescind.Record] {
	return func(yield func(rescind.Record) bool) {
		for r := range v.narrow.all(shard) {
			if !yield(r) {
				return
			}
		}
		v.wide.all(shard)(yield)
	}
}

// with returns a view of v's records and r, which replaces the record with the same digest.
func (v *view) with(shard uint64, r rescind.Record) *view {
	return newView(shard, func(yield func(rescind.Record) bool) {
		for old := range v.all(shard) {
			if old.Digest != r.Digest && !yield(old) {
				return
			}
		}
		yield(r)
	})
}

func (v *view) holds(d rescind.Digest) bool {
	_, _, ok := v.find(d)
	return ok
}

// need counts records by the width of the table that they require.
type need struct{ narrow, wide int }

func (n need) and(r rescind.Record) need {
	if isNarrow(r) {
		return need{n.narrow + 1, n.wide}
	}
	return need{n.narrow, n.wide + 1}
}

func (n need) atLeast(m need) need { return need{max(n.narrow, m.narrow), max(n.wide, m.wide)} }

// withCapacity returns a view of the same records with capacity for more. It returns v if v already has that capacity.
// Otherwise the new view may share a table with v, so the caller must not insert into v again.
func (v *view) withCapacity(shard uint64, more need) *view {
	if v.narrow.takes(more.narrow) && v.wide.takes(more.wide) {
		return v
	}
	next := *v
	if !v.narrow.takes(more.narrow) {
		next.narrow = v.narrow.grown(shard, more.narrow, newNarrow)
	}
	if !v.wide.takes(more.wide) {
		next.wide = v.wide.grown(shard, more.wide, newWide)
	}
	return &next
}

// soonest returns when the first record expires; rescind.Ever if there is none.
func (v *view) soonest(shard uint64) rescind.Millis {
	at := rescind.Ever
	for r := range v.all(shard) {
		at = min(at, r.ExpiresAt)
	}
	return at
}

// without returns a view without the records that forget matches, and calls forgotten for each of them. It returns v
// itself if there are none.
func (v *view) without(shard uint64, forget func(rescind.Record) bool, forgotten func(rescind.Record)) *view {
	var gone []rescind.Digest // remembered, because forget may match more records on a second pass
	for r := range v.all(shard) {
		if forget(r) {
			gone = append(gone, r.Digest)
			forgotten(r)
		}
	}
	if len(gone) == 0 {
		return v
	}
	return newView(shard, func(yield func(rescind.Record) bool) {
		left := gone
		for r := range v.all(shard) { // in the same order
			if len(left) > 0 && r.Digest == left[0] {
				left = left[1:]
				continue
			}
			if !yield(r) {
				return
			}
		}
	})
}

// bytes returns the memory of v.
func (v *view) bytes() int { return v.narrow.bytes() + v.wide.bytes() }
