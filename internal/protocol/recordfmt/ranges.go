package recordfmt

import (
	"cmp"
	"math"
	"math/bits"
	"time"

	"rescind"
)

// BucketWidth is the span of expiry times that share a bucket.
const BucketWidth = 10 * time.Minute

// Bucket is the index of an interval of length BucketWidth, counted from the Unix epoch.
type Bucket int64

// BucketOf returns the bucket of records that expire at t.
func BucketOf(t rescind.Millis) Bucket { return Bucket(t) / Bucket(BucketWidth.Milliseconds()) }

// FirstUnswept returns the first bucket from which no node deletes an expired record before now plus within,
// provided that clocks differ by at most MaxClockSkew. Nodes that are in sync therefore agree on the range from
// that bucket to End.
func FirstUnswept(now rescind.Millis, within time.Duration) Bucket {
	// Records that expire before this time may have been deleted.
	expiredBy := now.Add(rescind.MaxClockSkew + within - rescind.RetentionMargin)
	return BucketOf(expiredBy) + 1
}

// Bound is a position in the order of records, which sorts by expiry bucket and then by digest. It lies immediately
// before the first record in Bucket whose digest is at least Digest.
type Bound struct {
	Bucket Bucket
	Digest rescind.Digest
}

// PlaceOf returns the bound right before r.
func PlaceOf(r rescind.Record) Bound { return Bound{BucketOf(r.ExpiresAt), r.Digest} }

// End is the Bound after every record.
var End = Bound{Bucket: math.MaxInt64}

// Compare returns -1 if b is before o, 0 if they are equal, and 1 if b is after o.
func (b Bound) Compare(o Bound) int {
	return cmp.Or(cmp.Compare(b.Bucket, o.Bucket), cmp.Compare(b.Digest.Hi, o.Digest.Hi),
		cmp.Compare(b.Digest.Lo, o.Digest.Lo))
}

// Less reports whether b lies before o.
func (b Bound) Less(o Bound) bool { return b.Compare(o) < 0 }

// Range is the half-open interval from From to To. It is empty unless From is less than To.
type Range struct{ From, To Bound }

// Holds reports whether r lies in the range.
func (g Range) Holds(r rescind.Record) bool {
	at := PlaceOf(r)
	return !at.Less(g.From) && at.Less(g.To)
}

// Sum is a digest of a set of records: the sum modulo 2^128 of a keyed pseudo-random function of each record
// (AdHash; Bellare and Micciancio, "A New Paradigm for Collision-Free Hashing", 1997). It does not depend on the
// order of the records. Equal sets have equal sums. Different sets collide with a probability of 2^-128, unless
// someone who has the cluster key chose the records.
type Sum struct {
	Hi, Lo uint64
	Count  uint64 // the number of records
}

// Plus returns the sum of two disjoint sets.
func (s Sum) Plus(t Sum) Sum {
	lo, carry := bits.Add64(s.Lo, t.Lo, 0)
	hi, _ := bits.Add64(s.Hi, t.Hi, carry)
	return Sum{hi, lo, s.Count + t.Count}
}

// Minus returns the sum of the set s without its subset t.
func (s Sum) Minus(t Sum) Sum {
	lo, borrow := bits.Sub64(s.Lo, t.Lo, 0)
	hi, _ := bits.Sub64(s.Hi, t.Hi, borrow)
	return Sum{hi, lo, s.Count - t.Count}
}

// Part is a range together with the sum of a set's records in that range.
type Part struct {
	Range Range
	Sum   Sum
}
