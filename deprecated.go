package rescind

// This file keeps names of earlier releases. They describe how nodes store and compare records. They are defined
// here, and the internal packages ranges and layout refer to them, because those packages import this one.

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"math/bits"
	"time"
)

// NumScopes is the length of an array that is indexed by scope.
//
// Deprecated: Use ScopeIss + 1.
const NumScopes = numScopes

// RecordSize is the length of a record's binary form in bytes.
//
// Deprecated: Only nodes need it.
const RecordSize = 32

// MakeDigest builds a digest from 128 pseudo-random bits and a scope. Hi is never 0, because tables use 0 to mean
// "no entry". That adjustment makes two keys collide with a probability of 2^-64.
//
// Deprecated: Only nodes need it.
func MakeDigest(scope Scope, hi, lo uint64) Digest {
	return Digest{Hi: max(hi, 1), Lo: lo&^scopeMask | uint64(scope)}
}

// DigestOf decodes a digest from the first 16 bytes of b. It panics if b is shorter.
//
// Deprecated: Only nodes need it.
func DigestOf(b []byte) Digest {
	return Digest{Hi: binary.BigEndian.Uint64(b), Lo: binary.BigEndian.Uint64(b[8:])}
}

var errBadRecord = errors.New("the record has no digest, an unknown scope, or a time before 1970")

// RecordOf decodes a record from the first RecordSize bytes of b. It panics if b is shorter. It returns an error
// for an empty digest, an invalid scope or a negative time.
//
// Deprecated: Only nodes need it.
func RecordOf(b []byte) (Record, error) {
	r := Record{
		Digest:       DigestOf(b),
		IssuedBefore: Millis(binary.BigEndian.Uint64(b[16:])),
		ExpiresAt:    Millis(binary.BigEndian.Uint64(b[24:])),
	}
	if r.Digest.Hi == 0 || !r.Digest.Scope().Valid() || r.IssuedBefore < 0 || r.ExpiresAt < 0 {
		return Record{}, errBadRecord
	}
	return r, nil
}

// NodeOf returns the bits of a node's origin that a [Use] stores. In a cluster of 100 nodes, two nodes have the
// same value with a probability of 1 in 400.
//
// Deprecated: Only nodes need it.
func NodeOf(origin uint64) uint32 { return uint32(origin % (1 << 21)) }

// BucketWidth is the span of expiry times that share a bucket.
//
// Deprecated: Only nodes need it.
const BucketWidth = 10 * time.Minute

// Bucket is the index of an interval of length BucketWidth, counted from the Unix epoch.
//
// Deprecated: Only nodes need it.
type Bucket int64

// BucketOf returns the bucket of records that expire at t.
//
// Deprecated: Only nodes need it.
func BucketOf(t Millis) Bucket { return Bucket(t) / Bucket(BucketWidth.Milliseconds()) }

// FirstUnswept returns the first bucket from which no node deletes an expired record before now plus within,
// provided that clocks differ by at most MaxClockSkew. Nodes that are in sync therefore agree on the range from
// that bucket to End.
//
// Deprecated: Only nodes need it.
func FirstUnswept(now Millis, within time.Duration) Bucket {
	expiredBy := now.Add(MaxClockSkew + within - RetentionMargin) // records that expire earlier may have been deleted
	return BucketOf(expiredBy) + 1
}

// Bound is a position in the order of records, which sorts by expiry bucket and then by digest. It lies immediately
// before the first record in Bucket whose digest is at least Digest.
//
// Deprecated: Only nodes need it.
type Bound struct {
	Bucket Bucket
	Digest Digest
}

// PlaceOf returns the bound right before r.
//
// Deprecated: Only nodes need it.
func PlaceOf(r Record) Bound { return Bound{BucketOf(r.ExpiresAt), r.Digest} }

// End is the Bound after every record.
//
// Deprecated: Only nodes need it.
var End = Bound{Bucket: math.MaxInt64}

// Compare returns -1 if b is before o, 0 if they are equal, and 1 if b is after o.
func (b Bound) Compare(o Bound) int {
	return cmp.Or(cmp.Compare(b.Bucket, o.Bucket), cmp.Compare(b.Digest.Hi, o.Digest.Hi),
		cmp.Compare(b.Digest.Lo, o.Digest.Lo))
}

// Less reports whether b lies before o.
func (b Bound) Less(o Bound) bool { return b.Compare(o) < 0 }

// Range is the half-open interval from From to To. It is empty unless From is less than To.
//
// Deprecated: Only nodes need it.
type Range struct{ From, To Bound }

// Holds reports whether r lies in the range.
func (g Range) Holds(r Record) bool {
	at := PlaceOf(r)
	return !at.Less(g.From) && at.Less(g.To)
}

// Sum is a digest of a set of records: the sum modulo 2^128 of a keyed pseudo-random function of each record
// (AdHash; Bellare and Micciancio, "A New Paradigm for Collision-Free Hashing", 1997). It does not depend on the
// order of the records. Equal sets have equal sums. Different sets collide with a probability of 2^-128, unless
// someone who has the cluster key chose the records.
//
// Deprecated: Only nodes need it.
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
//
// Deprecated: Only nodes need it.
type Part struct {
	Range Range
	Sum   Sum
}
