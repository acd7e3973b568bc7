package recordfmt

import (
	"strconv"
	"time"

	"rescind"
)

// Raise says that the longest token lifetime of a list has grown. The revocations from before that time last only for
// the former lifetime, so an older token must not pass for longer.
type Raise struct {
	At     rescind.Millis
	Former time.Duration
}

// RaiseKey names the record of a list's raise number n, which counts from 0 without gaps. The key reuses the issuer
// name of retired keys, because earlier releases warn of an unknown issuer name.
func RaiseKey(n int) rescind.Key {
	return rescind.Key{Scope: rescind.ScopeJTI, Issuer: RetiredKeyIssuer, ID: "lifetime raise " + strconv.Itoa(n)}
}

// raiseBase lies in the year 2109. The record's expiry is that time plus the former lifetime, so the record never
// expires, and a merge keeps the longer lifetime.
const raiseBase rescind.Millis = 1 << 42

// Record returns r as a record. d is the digest of a RaiseKey.
func (r Raise) Record(d rescind.Digest) rescind.Record {
	return rescind.Record{Digest: d, IssuedBefore: r.At, ExpiresAt: raiseBase.Add(r.Former)}
}

// RaiseOf undoes Raise.Record. Any other record limits no token.
func RaiseOf(r rescind.Record) Raise {
	if r.ExpiresAt <= raiseBase || r.ExpiresAt > raiseBase.Add(rescind.MaxLifetimeLimit) {
		return Raise{Former: rescind.MaxLifetimeLimit}
	}
	return Raise{At: r.IssuedBefore, Former: time.Duration(r.ExpiresAt-raiseBase) * time.Millisecond}
}
