package replica

import (
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// Record validates the arguments of a Revoke and returns the record to store. An expiry that
// the caller left open is rounded up, so that a repeat yields the same record. Errors are of
// type *rescind.InvalidError.
func (r *Replica) Record(rev rescind.Revocation, ack rescind.Ack, now time.Time) (rescind.Record, error) {
	if err := rev.Key.Validate(); err != nil {
		return rescind.Record{}, err
	}
	if err := ack.Validate(); err != nil {
		return rescind.Record{}, err
	}
	lifetime := r.Retention(rescind.MillisOf(now))
	before, expires, err := rev.Times(now, lifetime)
	if err != nil {
		return rescind.Record{}, err
	}
	if rev.ExpiresAt.IsZero() {
		expires = recordfmt.RoundExpiry(expires, lifetime)
	}
	return rescind.Record{Digest: r.Digest(rev.Key), IssuedBefore: before, ExpiresAt: expires}, nil
}

// LatestExpiry returns an upper bound for the expiry of any record that Record makes at now.
func (r *Replica) LatestExpiry(now rescind.Millis) rescind.Millis {
	return ExpiryAfter(now, r.Retention(now))
}

// ExpiryAfter returns the expiry of a record that outlasts all tokens of this lifetime that were issued until now.
func ExpiryAfter(now rescind.Millis, lifetime time.Duration) rescind.Millis {
	return recordfmt.RoundExpiry(now.Add(lifetime+rescind.MaxLeeway+time.Millisecond), lifetime)
}

// UseRecord returns the record that marks the one-time token t as consumed by use.
func (r *Replica) UseRecord(t *rescind.Token, use rescind.Use) (rescind.Record, error) {
	key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: t.Issuer, ID: t.ID}
	record, err := r.Record(
		rescind.Revocation{Key: key, ExpiresAt: t.ExpiresAt.Time()}, rescind.AckLocal, use.At.Time())
	if err != nil {
		return rescind.Record{}, err
	}
	record.IssuedBefore = use.IssuedBefore()
	return record, nil
}

// SessionRecord returns the record that ends t's session, or the zero record if t has none.
func (r *Replica) SessionRecord(t *rescind.Token, now time.Time) rescind.Record {
	key := rescind.Key{Scope: rescind.ScopeSID, Issuer: t.Issuer, ID: t.Session}
	record, err := r.Record(rescind.Revocation{Key: key}, rescind.AckLocal, now)
	if err != nil {
		return rescind.Record{}
	}
	return record
}

// Usable returns nil if the one-time token t, whose jti has digest d, may be consumed as far
// as this node knows. Otherwise it returns rescind.ErrConsumed, ErrRevoked, ErrPredated, ErrStale or ErrNotReady.
func (r *Replica) Usable(t *rescind.Token, d rescind.Digest) error {
	switch r.Check(t) {
	case rescind.Valid:
		return nil
	case rescind.Revoked:
		// The lookup follows the check. In the other order, a use that arrives in between
		// would look like a revocation.
		held, _ := r.set.Lookup(d)
		if old, ok := r.set.LegacyDigest(rescind.Key{Scope: rescind.ScopeJTI, Issuer: t.Issuer, ID: t.ID}); ok {
			before, _ := r.set.Lookup(recordfmt.ToLegacy(old))
			held = rescind.Record{Digest: d}.Join(held).Join(before)
		}
		if _, used := held.Use(); used {
			return rescind.ErrConsumed
		}
		return rescind.ErrRevoked
	case rescind.Predated:
		return rescind.ErrPredated
	case rescind.Stale:
		return rescind.ErrStale
	default:
		return rescind.ErrNotReady
	}
}
