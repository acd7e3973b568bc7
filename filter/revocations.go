package filter

import (
	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// Revocations is a number of revocations, indexed by scope.
type Revocations [recordfmt.NumScopes]int

// Total returns the sum over all scopes.
func (r Revocations) Total() (total int) {
	for _, n := range r {
		total += n
	}
	return total
}

// Revocations counts what is revoked at now, whereas [Set.Len] counts records. It counts only the records that stand
// for a logout or a ban (recordfmt.Deed). A subject counts once if it is logged out, suspended or both.
//
// The set sees only a record's digest, scope and times, so it miscounts these actions:
//
//   - The revocation of a jti up to a time does not count. That is also how the server's issuer ends a user's other
//     sessions, or those at one client.
//   - The logout of a token with an entry in a published status list counts as one more jti. So does a provider's
//     message, whose record prevents its replay.
//   - A DPoP proof counts as the use of a one-time token, and a forced refresh as the logout of a user.
//
// Its cost does not depend on the size of the set, except for the first call after [Set.AssignRole].
func (s *Set) Revocations(now rescind.Millis) (all Revocations) {
	for shard := range uint64(numShards) {
		for scope, n := range s.revocationsIn(shard, now) {
			all[scope] += n
		}
	}
	return all
}

func (s *Set) revocationsIn(shard uint64, now rescind.Millis) Revocations {
	w := &s.writers[shard]
	w.mu.Lock()
	defer w.mu.Unlock()
	v := s.views[shard].Load()

	if w.deeds.version != s.roles.version.Load() {
		w.deeds = newDeeds(&s.roles)
		for r := range v.all(shard) {
			w.deeds.add(r, 1, &w.decisions)
		}
	}
	if now > w.deeds.bansUntil {
		s.countBans(w, v, now)
	}

	counted := w.deeds.revocations
	counted[rescind.ScopeSub] += w.deeds.bans
	return counted
}

// countBans computes the fields bans and bansUntil of a shard. The caller holds the shard's lock.
func (s *Set) countBans(w *writer, v *view, now rescind.Millis) {
	w.deeds.bans = 0
	w.deeds.bansUntil = rescind.Ever
	for subject := range w.decisions.suspended {
		if s.isSuspendedUser(subject, now) && !v.holds(subject) {
			w.deeds.bans++
			w.deeds.bansUntil = min(w.deeds.bansUntil, v.decision(subject).End)
		}
	}
}

// deeds counts the records of one shard whose role is recordfmt.Deed.
type deeds struct {
	roles   *roles
	version uint64 // the counts are right while this equals roles.version

	revocations Revocations // leaves out the decisions

	// bans is the number of suspended subjects that revocations does not include, because the logout that was stored with
	// the suspension has expired. The number is valid until bansUntil, when the first of those suspensions ends. A record
	// that may change the number sets bansUntil to 0, which forces a recount.
	bans      int
	bansUntil rescind.Millis
}

func newDeeds(r *roles) deeds { return deeds{roles: r, version: r.version.Load()} }

// add counts a record that enters the shard, or with a delta of -1 one that leaves it.
func (d *deeds) add(r rescind.Record, delta int, decisions *decisionIndex) {
	if recordfmt.IsDecision(r) {
		d.bansUntil = 0
		return
	}
	if _, hasSuspension := decisions.suspended[r.Digest]; hasSuspension {
		d.bansUntil = 0
	}
	if d.roles.of(r) == recordfmt.Deed {
		d.revocations[r.Digest.Scope()] += delta
	}
}
