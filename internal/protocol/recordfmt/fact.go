package recordfmt

import (
	"fmt"

	"rescind"
)

// A list records the name and the claims by which each issuer's logouts are keyed; see package filing. Each such fact
// is one record, which refuses no token. The low 32 bits of its IssuedBefore are the fact's value, and the higher bits
// are a version, so a merge keeps the later fact. The record expires in the year 2109.

// FactKey names the record of one field about the issuer name that has this hash. The key reuses the issuer name
// of retired keys, which every release ignores.
func FactKey(name uint32, field int) rescind.Key {
	return rescind.Key{Scope: rescind.ScopeJTI, Issuer: RetiredKeyIssuer, ID: fmt.Sprintf("filing %08x %d", name, field)}
}

// FactRecord returns the record with the digest d that replaces held, which may be the zero Record.
func FactRecord(d rescind.Digest, held rescind.Record, value uint32) rescind.Record {
	version := rescind.Millis(FactVersion(held) + 1)
	return rescind.Record{Digest: d, IssuedBefore: version<<32 | rescind.Millis(value), ExpiresAt: raiseBase}
}

// FactValue returns the value in a result of FactRecord.
func FactValue(r rescind.Record) uint32 { return uint32(r.IssuedBefore) }

// FactVersion returns how many values the fact in a result of FactRecord has had.
func FactVersion(r rescind.Record) int64 { return int64(r.IssuedBefore >> 32) }
