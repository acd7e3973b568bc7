package logout

import (
	"cmp"
	"hash/maphash"
	"maps"
	"math/bits"
	"slices"
	"sync"
	"time"

	"rescind"
	"rescind/internal/base/problem"
)

const (
	// One user's quota is the list's free capacity divided by userShare. Each replica counts on its own. A user still
	// cannot fill the list by spreading logouts over many replicas, because every replica's quota shrinks as the list
	// grows.
	userShare = 32

	// maxQuotaUsers bounds the users that a Quota tracks. At that number, it forgets the half with the fewest records.
	maxQuotaUsers = 4096

	// maxAnonymous bounds the records of ChargeAnonymous at one replica. They never get more than one user's share.
	maxAnonymous = 256
)

var errQuota = &problem.Error{
	Kind: problem.TooMany,
	Detail: "the token was not revoked: this user's logouts have taken their share of the list; " +
		"log out everywhere, or retry when earlier tokens have expired",
}

var errAnonymousQuota = &problem.Error{
	Kind: problem.CannotKnow,
	Detail: "the token was not revoked: its session has no row, and such logouts have taken their share of the list; " +
		"send the access token too, or retry later",
}

// Quota counts the unexpired records that each user has caused at this node. It is safe for concurrent use.
type Quota struct {
	Lifetime time.Duration // of a record that states no expiry

	mu    sync.Mutex
	users map[uint64]usage // by the hash of the user
}

// usage counts a user's records by the time at which they leave the list.
type usage map[rescind.Millis]int

// live deletes the counts of expired records, and returns the sum of the others.
func (u usage) live(now rescind.Millis) (records int) {
	for until, n := range u {
		if until < now {
			delete(u, until)
		} else {
			records += n
		}
	}
	return records
}

// Charge counts main and the records in before towards the quota of user. If the user has no quota left, it returns an
// error with the status 429. A repeat is free, and so is the logout of a subject, which has only one record.
func (s *Service) Charge(user string, main rescind.Revocation, before ...rescind.Revocation) error {
	if s.Quota == nil || user == "" || main.Scope == rescind.ScopeSub || s.inEffect([]rescind.Revocation{main}) {
		return nil
	}
	free := s.Node.FreeCapacity()
	now := time.Now()
	until := cmp.Or(main.ExpiresAt, now.Add(s.Quota.Lifetime)).Add(rescind.RetentionMargin)
	// A full node refuses the record itself, with an error that names the real cause.
	if free > 0 && !s.Quota.take(user, 1+len(before), free/userShare, rescind.MillisOf(until), rescind.MillisOf(now)) {
		return errQuota
	}
	return nil
}

// ChargeAnonymous is Charge for a record whose user is unknown. All such records share the quota q. The record must
// have an expiry. If the quota is exhausted, ChargeAnonymous returns an error with the status 503.
func (s *Service) ChargeAnonymous(q *Quota, r rescind.Revocation) error {
	limit := min(s.Node.FreeCapacity()/userShare, maxAnonymous)
	until := rescind.MillisOf(r.ExpiresAt.Add(rescind.RetentionMargin))
	if !q.take("", 1, limit-1, until, rescind.MillisOf(time.Now())) {
		return errAnonymousQuota
	}
	return nil
}

// take counts the records, unless the user already has more than limit.
func (q *Quota) take(user string, records, limit int, until, now rescind.Millis) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	key := maphash.String(identifierSeed, user)
	if q.users[key] == nil {
		q.makeSpaceLocked(now)
		q.users[key] = usage{}
	}
	if q.users[key].live(now) > limit {
		return false
	}
	// Round the expiry up, by at most a quarter of the remaining time. Many records then share one key of the user's map.
	step := rescind.Millis(1) << bits.Len64(uint64(max(until-now, 0)/8)) // #nosec G115 -- not negative
	q.users[key][until|(step-1)] += records
	return true
}

func (q *Quota) makeSpaceLocked(now rescind.Millis) {
	if q.users == nil {
		q.users = map[uint64]usage{}
	}
	if len(q.users) < maxQuotaUsers {
		return
	}
	byRecords := func(a, b uint64) int { return q.users[a].live(now) - q.users[b].live(now) }
	for _, key := range slices.SortedFunc(maps.Keys(q.users), byRecords)[:maxQuotaUsers/2] {
		delete(q.users, key)
	}
}
