package recordfmt

import (
	"encoding/binary"
	"errors"
	"time"

	"rescind"
)

// NumScopes is the length of an array that is indexed by scope.
const NumScopes = int(rescind.ScopeIss) + 1

// Size is the length of a record's binary form in bytes.
const Size = 32

// scopeMask selects the scope in the lower half of a digest.
const scopeMask = 7

// MakeDigest builds a digest from 128 pseudo-random bits and a scope. Hi is never 0, because tables use 0 to mean
// "no entry". That adjustment makes two keys collide with a probability of 2^-64.
func MakeDigest(scope rescind.Scope, hi, lo uint64) rescind.Digest {
	return rescind.Digest{Hi: max(hi, 1), Lo: lo&^scopeMask | uint64(scope)}
}

// DigestOf decodes a digest from the first 16 bytes of b. It panics if b is shorter.
func DigestOf(b []byte) rescind.Digest {
	return rescind.Digest{Hi: binary.BigEndian.Uint64(b), Lo: binary.BigEndian.Uint64(b[8:])}
}

var errBadRecord = errors.New("the record has no digest, an unknown scope, or a time before 1970")

// Decode decodes a record from the first Size bytes of b. It panics if b is shorter. It returns an error
// for an empty digest, an invalid scope or a negative time.
func Decode(b []byte) (rescind.Record, error) {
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

// NodeOf returns the bits of a node's origin that a [rescind.Use] stores. In a cluster of 100 nodes, two nodes have the
// same value with a probability of 1 in 400.
func NodeOf(origin uint64) uint32 { return uint32(origin % (1 << 21)) }

// DecodeAll reads the records that fill b, whose length must be a multiple of Size. It refuses what Decode refuses.
func DecodeAll(b []byte) ([]rescind.Record, error) {
	records := make([]rescind.Record, 0, len(b)/Size)
	for ; len(b) > 0; b = b[Size:] {
		r, err := Decode(b)
		if err != nil {
			return nil, err
		}
		records = append(records, r)
	}
	return records, nil
}

// RoundExpiry rounds a default expiry up to a multiple of a 720th of the longest lifetime, which is an hour for 30
// days. A revocation that is repeated within that time then yields the same record, and costs no new one.
func RoundExpiry(expires rescind.Millis, maxLifetime time.Duration) rescind.Millis {
	step := max(1, rescind.Millis(maxLifetime.Milliseconds()/720))
	return (expires + step - 1) / step * step
}
