// Package layout is how digests and records are laid out in bits and bytes, for the parts of a
// node that make, store and send them. Users of package rescind need none of it.
package layout

import (
	"encoding/binary"
	"errors"
	"time"

	"rescind"
)

// NumScopes is the length of an array that is indexed by scope.
const NumScopes = int(rescind.ScopeIss) + 1

// RecordSize is the length of a record's binary form in bytes.
const RecordSize = 32

// MakeDigest marks 128 pseudo-random bits with their scope. Hi is never 0,
// which tables use to mean "no entry"; two keys collide for that reason with a
// probability of 2^-64.
func MakeDigest(scope rescind.Scope, hi, lo uint64) rescind.Digest {
	return rescind.Digest{Hi: max(hi, 1), Lo: lo&^0b111 | uint64(scope)}
}

// DigestOf reads a digest from the first 16 bytes of b, which must be there.
func DigestOf(b []byte) rescind.Digest {
	return rescind.Digest{Hi: binary.BigEndian.Uint64(b), Lo: binary.BigEndian.Uint64(b[8:])}
}

var errBadRecord = errors.New("record without a digest, of an unknown scope, or with a time before 1970")

// RecordOf reads a record from the first RecordSize bytes of b, which must be
// there. It refuses an empty digest, an invalid scope and negative times.
func RecordOf(b []byte) (rescind.Record, error) {
	r := rescind.Record{
		Digest:       DigestOf(b),
		IssuedBefore: rescind.Millis(binary.BigEndian.Uint64(b[16:])),
		ExpiresAt:    rescind.Millis(binary.BigEndian.Uint64(b[24:])),
	}
	if r.Digest.Hi == 0 || !r.Digest.Scope().Valid() || r.IssuedBefore < 0 || r.ExpiresAt < 0 {
		return rescind.Record{}, errBadRecord
	}
	return r, nil
}

// NodeOf returns the part of a node's origin that a Use keeps. Of 100 nodes,
// two share it with a probability of 1 in 400.
func NodeOf(origin uint64) uint32 { return uint32(origin % (1 << 21)) }

// RoundExpiry rounds an expiry that nobody has stated up to a 720th of the longest
// lifetime: an hour of 30 days. What is revoked again within that time is then the same
// record, and costs no other one.
func RoundExpiry(expires rescind.Millis, maxLifetime time.Duration) rescind.Millis {
	step := max(1, rescind.Millis(maxLifetime.Milliseconds()/720))
	return (expires + step - 1) / step * step
}
