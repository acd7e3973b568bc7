package rescind

import (
	"encoding/binary"
	"encoding/hex"
)

// Digest is the keyed hash that nodes store in place of a [Key]. It consists of 93 bits of a keyed pseudo-random
// function of (scope, issuer, id), 32 bits that all keys of one issuer share, and the scope in the three lowest
// bits of Lo. Any node can therefore read a record's scope and group records by issuer. The numeric order of
// digests, Hi before Lo, equals the order of their bytes.
type Digest struct{ Hi, Lo uint64 }

const (
	scopeMask   = 7
	issuerShift = 3
	issuerMask  = (1<<32 - 1) << issuerShift
)

// Scope returns the scope that is encoded in d. The result may be invalid if d was not computed by a node.
func (d Digest) Scope() Scope { return Scope(d.Lo & scopeMask) }

// Issuer returns the 32 bits that all digests of one issuer share. Two issuers have the same bits with a
// probability of 2^-32. The bits are pseudo-random and do not reveal the issuer.
func (d Digest) Issuer() uint32 { return uint32(d.Lo >> issuerShift) }

// OfIssuer returns a copy of d with its issuer bits replaced.
func (d Digest) OfIssuer(issuer uint32) Digest {
	d.Lo = d.Lo&^issuerMask | uint64(issuer)<<issuerShift
	return d
}

// Less reports whether d sorts before e.
func (d Digest) Less(e Digest) bool {
	return d.Hi < e.Hi || d.Hi == e.Hi && d.Lo < e.Lo
}

// String returns 32 hexadecimal digits.
func (d Digest) String() string {
	var b [16]byte
	return hex.EncodeToString(d.Append(b[:0]))
}

// Append appends the 16 bytes of d, big-endian, to b.
func (d Digest) Append(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, d.Hi)
	return binary.BigEndian.AppendUint64(b, d.Lo)
}

// Record is a revocation in the form that nodes store and exchange.
type Record struct {
	Digest       Digest
	IssuedBefore Millis
	ExpiresAt    Millis
}

// Join merges two records with the same digest by taking the maximum of each time. It is commutative, associative
// and idempotent.
func (r Record) Join(s Record) Record {
	r.IssuedBefore = max(r.IssuedBefore, s.IssuedBefore)
	r.ExpiresAt = max(r.ExpiresAt, s.ExpiresAt)
	return r
}

// Covers reports whether r revokes a token that matches its key and was issued at issuedAt. A token issued exactly
// at IssuedBefore is revoked, because it cannot be proven newer.
func (r Record) Covers(issuedAt Millis) bool { return issuedAt <= r.IssuedBefore }

// Withdraws reports whether r withdraws an issuer: see [Revocation.Withdraw]. One record covers all the issuer's other
// records, so nodes can drop them in any order. A list of records to delete would have to reach every disk and backup.
func (r Record) Withdraws() bool {
	return r.Digest.Scope() == ScopeIss && r.IssuedBefore == Ever
}

// Replaces reports whether r makes s redundant. That is the case if r withdraws the issuer of s and expires no earlier
// than s, because r then rejects every token that s rejects. A record with ScopeIss is never replaced, because two
// issuers may have the same issuer bits by chance.
func (r Record) Replaces(s Record) bool {
	return r.Withdraws() && s.Digest.Scope() != ScopeIss && r.Digest.Issuer() == s.Digest.Issuer() &&
		s.ExpiresAt <= r.ExpiresAt
}

// IsPastRetention reports whether r expired more than [RetentionMargin] before now, and so may be deleted.
func (r Record) IsPastRetention(now Millis) bool {
	return r.ExpiresAt < now.Add(-RetentionMargin)
}

// Append appends the binary form of r to b: the digest and both times,
// big-endian.
func (r Record) Append(b []byte) []byte {
	b = r.Digest.Append(b)
	b = binary.BigEndian.AppendUint64(b, uint64(r.IssuedBefore))
	return binary.BigEndian.AppendUint64(b, uint64(r.ExpiresAt))
}
