package follow

import (
	"cmp"

	"rescind"
)

const (
	minRing = 1 << 10 // records: 32 KiB
	maxRing = 1 << 17 // 4 MiB: two minutes of 1,000 revocations a second
)

// ring holds the latest records of a feed, numbered from 0. The zero value is an empty ring. The ring grows until it
// reaches its limit, and then overwrites the oldest records.
type ring struct {
	records []rescind.Record // record n is at index n modulo the length
	end     uint64           // the number that the next record gets
	held    int
	most    int
}

func (r *ring) start() uint64 { return r.end - uint64(r.held) }

func (r *ring) limit() int { return cmp.Or(r.most, maxRing) }

func (r *ring) append(records []rescind.Record) {
	most := r.limit()
	for len(r.records) < most && len(r.records) < r.held+len(records) {
		r.grow(min(max(minRing, 2*len(r.records)), most))
	}
	for _, rec := range records {
		r.records[r.end%uint64(len(r.records))] = rec
		r.end++
	}
	r.held = min(r.held+len(records), len(r.records))
}

func (r *ring) grow(to int) {
	grown := make([]rescind.Record, to)
	for n := r.start(); n < r.end; n++ {
		grown[n%uint64(to)] = r.records[n%uint64(len(r.records))]
	}
	r.records = grown
}

// from returns a copy of the records that start at number n, limited to the count in most. The ring must still hold
// record n.
func (r *ring) from(n uint64, most int) []rescind.Record {
	count := min(int(r.end-n), most)
	copied := make([]rescind.Record, 0, count)
	for len(copied) < count {
		at := r.records[(n+uint64(len(copied)))%uint64(len(r.records)):]
		copied = append(copied, at[:min(len(at), count-len(copied))]...)
	}
	return copied
}
