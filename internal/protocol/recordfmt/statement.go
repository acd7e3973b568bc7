package recordfmt

import (
	"fmt"

	"rescind"
)

// A list states how each issuer's records are filed; see package filing. Each fact of that statement is one record,
// which refuses no token. Its IssuedBefore has a version above the 32 bits of the fact's value, so a merge keeps the
// later fact. The record expires in the year 2109.

// StatementKey names the record of one field about the issuer name that has this hash. The key reuses the issuer name
// of retired keys, which every release ignores.
func StatementKey(name uint32, field int) rescind.Key {
	return rescind.Key{Scope: rescind.ScopeJTI, Issuer: RetiredKeyIssuer, ID: fmt.Sprintf("filing %08x %d", name, field)}
}

// StatementRecord returns the record with the digest d that replaces held, which may be the zero Record.
func StatementRecord(d rescind.Digest, held rescind.Record, value uint32) rescind.Record {
	version := rescind.Millis(StatedVersion(held) + 1)
	return rescind.Record{Digest: d, IssuedBefore: version<<32 | rescind.Millis(value), ExpiresAt: raiseBase}
}

// StatedValue returns the value in a result of StatementRecord.
func StatedValue(r rescind.Record) uint32 { return uint32(r.IssuedBefore) }

// StatedVersion returns how many values have been stated in a result of StatementRecord.
func StatedVersion(r rescind.Record) int64 { return int64(r.IssuedBefore >> 32) }
