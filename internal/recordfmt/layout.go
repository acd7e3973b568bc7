package recordfmt

//lint:file-ignore SA1019 Package rescind defines these names, and deprecates them only for programs outside the module.

import (
	"time"

	"rescind"
)

// NumScopes is the length of an array that is indexed by scope.
const NumScopes = int(rescind.ScopeIss) + 1

// Size is the length of a record's binary form in bytes.
const Size = rescind.RecordSize

// MakeDigest marks 128 pseudo-random bits with their scope. Hi is never 0.
func MakeDigest(scope rescind.Scope, hi, lo uint64) rescind.Digest {
	return rescind.MakeDigest(scope, hi, lo)
}

// DigestOf reads a digest from the first 16 bytes of b, which must be there.
func DigestOf(b []byte) rescind.Digest { return rescind.DigestOf(b) }

// Decode reads a record from the first RecordSize bytes of b, which must be
// there. It refuses an empty digest, an invalid scope and negative times.
func Decode(b []byte) (rescind.Record, error) { return rescind.RecordOf(b) }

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

// NodeOf returns the part of a node's origin that a Use keeps.
func NodeOf(origin uint64) uint32 { return rescind.NodeOf(origin) }

// RoundExpiry rounds a default expiry up to a multiple of a 720th of the longest lifetime, which is an hour for 30
// days. A revocation that is repeated within that time then yields the same record, and costs no new one.
func RoundExpiry(expires rescind.Millis, maxLifetime time.Duration) rescind.Millis {
	step := max(1, rescind.Millis(maxLifetime.Milliseconds()/720))
	return (expires + step - 1) / step * step
}
