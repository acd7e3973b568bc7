package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"slices"

	"rescind"
	"rescind/filter"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/replica"
)

// recordSet adds records to the in-memory set that answers checks, and removes them when they expire.
//
// It notifies watchers of every record that changes the set, and detects when another node has accepted the same
// one-time token as this node. The add methods take new records from this node's callers, and enforce the size limits.
// The merge methods take records that another node has already accepted, and never refuse them. All methods are safe
// for concurrent use.
type recordSet struct {
	set      *filter.Set
	replica  *replica.Replica
	state    *nodeState
	uses     *useLog
	counters *counters
	log      *slog.Logger

	quota  issuerQuota
	legacy legacyReport // Only sweep uses this field.
}

// add adds a record that originates on this node, subject to the size limits. If the set already has a record with the
// same digest, the two are merged. add returns the record that the set then holds.
func (s *recordSet) add(r rescind.Record) (joined rescind.Record, err error) {
	joined, changed, err := s.set.Add(r)
	if changed {
		s.replica.Notify(joined, true)
	}
	return joined, err
}

// addForIssuer is like add, but also applies the issuer's quota. These records have special rules:
//
//   - An administrator's record is exempt from the quota, and may exceed the set's size limit by a small reserve.
//   - A provisional reinstatement has a limit of its own, and does not consume the quota that logouts need.
//   - The record of a refresh token's rotation must leave a quarter of the set and of the quota free for logouts.
func (s *recordSet) addForIssuer(ctx context.Context, r rescind.Record, by submission) (
	joined rescind.Record, changed bool, err error,
) {
	p, administrator := s.state.currentPolicy(), rescind.ByAdministrator(ctx)
	limit := p.MaxRevocations * p.IssuerShare / 100
	if nodeapi.IsRotation(by.purpose) {
		if !s.replica.AdmitsRotation(r, s.set.Free()) {
			return r, false, replica.ErrRotationShare
		}
		limit -= limit / 4
	}

	isExempt := administrator || !revocableByHolder(r.Digest.Scope()) || recordfmt.IsProvisional(r)
	counted := limit > 0 && !isExempt
	if counted { // Only a new digest consumes the quota.
		_, known := s.set.Lookup(r.Digest)
		counted = !known
	}
	if counted && !s.quota.allows(by.issuer, s.state.nowMillis(), limit) {
		return r, false, fmt.Errorf("%w for this issuer, which may use %d%% of it", rescind.ErrFull, p.IssuerShare)
	}

	if administrator {
		joined, changed, err = s.set.AddByAdministrator(r)
	} else {
		joined, changed, err = s.set.Add(r)
	}
	if err == nil && counted {
		s.quota.count(by.issuer, joined.ExpiresAt)
	}
	if changed {
		s.replica.Notify(joined, true)
	}
	return joined, changed, err
}

// revocableByHolder reports whether the holder of a token can cause a revocation in this scope. Only such revocations
// count towards an issuer's quota. Keys, issuers and clients can be revoked only by administrators.
func revocableByHolder(s rescind.Scope) bool {
	return s == rescind.ScopeJTI || s == rescind.ScopeSID || s == rescind.ScopeSub
}

// maxWithdrawn limits how many issuers can be in the withdrawn state at the same time. Withdrawing an issuer revokes
// all of the issuer's tokens and deletes the issuer's other records.
//
// The limit exists because a node sends its set to a peer in chunks, and every chunk repeats all withdrawals. The
// smallest chunk is one datagram, and the withdrawals must not fill more than half of it. The limit is checked without
// a lock, so concurrent requests can exceed it by one each.
const maxWithdrawn = 8

// exceedsWithdrawals reports whether adding r would raise the number of withdrawn issuers above maxWithdrawn.
// Withdrawing an issuer revokes all of its tokens.
func (s *recordSet) exceedsWithdrawals(r rescind.Record) bool {
	if !r.Withdraws() {
		return false
	}
	held, _ := s.set.Lookup(r.Digest)
	return !held.Withdraws() && len(s.set.Withdrawals()) >= maxWithdrawn
}

// addUse adds the record of a one-time token that this node has just accepted. In the mode rescind.Available, it fails
// if the token is already used or revoked. In the mode rescind.Strict, the database or JetStream has already confirmed
// that this use is the first, so the record is added even if the set has filled up since the caller checked its
// capacity.
func (s *recordSet) addUse(record rescind.Record, own *ownUse, mode rescind.Mode) error {
	return s.uses.accept(record.Digest, own, func(held rescind.Record, found bool) error {
		if mode == rescind.Strict {
			joined, _ := s.set.Merge(record)
			s.replica.Notify(joined, true)
			return nil
		}
		if isUse(held) {
			return rescind.ErrConsumed
		}
		if found && held.IssuedBefore == rescind.Ever {
			return rescind.ErrRevoked
		}
		_, err := s.add(record)
		return err
	})
}

// isUse reports whether r records the use of a one-time token.
func isUse(r rescind.Record) bool {
	_, used := r.Use()
	return used
}

// merge adds a record that another node has accepted, ignoring the size limits. If the set already has a record with
// the same digest, the two are combined. merge returns the record that the set then holds.
func (s *recordSet) merge(r rescind.Record) (joined rescind.Record, changed bool) {
	if joined, changed = s.uses.merge(r); changed {
		s.replica.Notify(joined, false)
	}
	return joined, changed
}

// mergeAll merges records that peers have sent, and returns how many of them changed the set.
func (s *recordSet) mergeAll(records []rescind.Record) (changed int) {
	s.noteReceived(records)
	return s.mergeStored(records)
}

// noteReceived passes a peer's records to the store, if that is a database. If the peer then fails to store its
// records, for example because it has crashed, this node stores them.
func (s *recordSet) noteReceived(records []rescind.Record) {
	if registry := s.state.store.Registry; registry != nil {
		registry.Expect(records)
	}
}

// mergeStored is like mergeAll, for records that come from this node's store.
func (s *recordSet) mergeStored(records []rescind.Record) (changed int) {
	for len(records) > 0 {
		// A record that marks a one-time token as used must be merged on its own, to check whether this node has
		// accepted the token too. Find the next such record, and merge all the records before it in bulk.
		plain := slices.IndexFunc(records, isUse)
		if plain < 0 {
			plain = len(records)
		}
		s.set.MergeAll(records[:plain], func(joined rescind.Record) {
			s.replica.Notify(joined, false)
			changed++
		})
		if records = records[plain:]; len(records) > 0 {
			if _, isNew := s.merge(records[0]); isNew {
				changed++
			}
			records = records[1:]
		}
	}
	s.counters.Applied.Add(uint64(changed))
	return changed
}

// mergeRepairs merges records that this node was missing, and passes them on to the followers. The node finds such
// records by comparing its set with a peer's (anti-entropy). It skips expired records, which a member with a slow clock
// may still hold.
func (s *recordSet) mergeRepairs(records []rescind.Record, feed *followerFeed) {
	s.noteReceived(records)
	now, trusted := s.state.expiryTime()
	for _, r := range records {
		if trusted && r.IsPastRetention(now) {
			continue
		}
		if _, changed := s.merge(r); changed {
			s.counters.Healed.Add(1)
		}
		feed.append(r)
	}
}

// all yields every record in the set.
func (s *recordSet) all(yield func(rescind.Record) bool) {
	const perScan = 8192
	for cursor, done := (rescind.Digest{}), false; !done; {
		var part []rescind.Record
		part, cursor, done = s.set.Scan(cursor, perScan)
		for _, r := range part {
			if !yield(r) {
				return
			}
		}
	}
}

// auditShards is how many shards of the set each sweep checks for corruption. The set has 256 shards and is swept once
// a second, so checking the whole set takes about four minutes.
const auditShards = 1

// sweep removes some expired records from memory. It also checks the set against its checksums, and logs when records
// from release 0.1 appear or have all expired. Only one goroutine may call it.
func (s *recordSet) sweep() {
	s.legacy.update(s.set, s.log)
	now, trusted := s.state.expiryTime()
	if !trusted {
		// The clock is not trusted, so pass the time 0, at which no record has expired. Sweep then deletes only the
		// records of withdrawn issuers, whose tokens are all revoked anyway. The peers delete those records too.
		now = 0
	}
	swept, corrupted := s.replica.Sweep(now, auditShards)
	s.counters.Swept.Add(uint64(swept))
	s.replica.WarnOfFill(s.log, s.set.Free())
	if corrupted > 0 {
		s.counters.Unsound.Add(uint64(corrupted))
		s.log.Error("part of the revocation set in memory is corrupted; it will be repaired from the peers")
	}
}
