package rotation

// This file keeps the rules of earlier releases, which have stored records that this one must read. Do not change them.

import (
	"cmp"
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
)

func planOfRelease05(t *Token, c nodeapi.Checker, o Options) Plan {
	if !t.hasOwnUseSince(c, 0) {
		return Plan{Retire: new(t.OwnRecord(o.Now, o.ExpiresAt))}
	}
	return Plan{IsReplay: !t.hasOwnUseSince(c, o.Now.Add(-o.Grace))}
}

func planOfRelease06(t *Token, c nodeapi.Checker, o Options) Plan {
	s := t.readSession(c)
	isNewest := s.hasAsNewest(t)
	usedSince := func(at rescind.Millis) bool {
		return t.hasOwnUseSince(c, at) || (isNewest && s.isSettled() && s.uses.first >= at)
	}
	newerBy := t.iat() - s.newest.iat
	predatesLastUse := t.Minted.Add(time.Minute) < s.uses.last

	switch {
	case usedSince(o.Now.Add(-o.Grace)):
		return Plan{}
	case t.Stated != 0 && newerBy < -sameAge:
		return Plan{IsReplay: true}
	case isNewest && s.uses.generation == s.newest.generation.next():
		return Plan{IsReplay: true}
	case usedSince(0):
		isLastUsed := usedSince(s.uses.last) && !usedSince(s.uses.last+1)
		return Plan{IsReplay: !o.RetryUntilUsed || !isLastUsed}
	case isNewest && o.RetryUntilUsed && predatesLastUse:
		return Plan{IsReplay: s.uses.last < o.Now.Add(-o.Grace)}
	case o.RetryUntilUsed && t.Stated != 0 && s.isSettled() && newerBy != 0 && predatesLastUse:
		return Plan{IsReplay: true}
	}
	return firstUseAtRelease06(t, s, o)
}

func firstUseAtRelease06(t *Token, s session, o Options) Plan {
	key := rescind.Key{Scope: rescind.ScopeSID, Issuer: t.Issuers[0], ID: t.Sessions[0]}
	advanceUses := func(u uses) []rescind.Revocation {
		return []rescind.Revocation{{Key: usesKey(key), Counter: u.encode(), ExpiresAt: o.ExpiresAt}}
	}
	at := max(o.Now, t.Dated, min(max(s.uses.last, t.Dated)+1, o.Now.Add(rescind.MaxClockSkew)))
	count := func(n newest) Plan {
		return Plan{
			Retire: &rescind.Revocation{Key: key, Counter: n.encode(), ExpiresAt: o.ExpiresAt},
			Before: advanceUses(uses{first: at, last: at, generation: n.generation}),
		}
	}
	if s.hasAsNewest(t) {
		return count(s.newest)
	}

	next := t.asNewest(s.newest.generation.next())
	isOld := t.Minted.Add(time.Minute) <= o.Now
	if s.isSettled() && !o.RetryUntilUsed {
		isOld = isOld && s.uses.first.Add(time.Minute) <= o.Now
	}
	if t.Stated != 0 && isOld && next.iat > s.newest.iat+sameAge {
		return count(next)
	}

	if !o.RetryUntilUsed {
		return Plan{Retire: new(t.OwnRecord(o.Now, o.ExpiresAt))}
	}
	times := uses{first: min(cmp.Or(s.uses.first, at), at), last: at, generation: s.uses.generation}
	return Plan{Retire: new(t.OwnRecord(at, o.ExpiresAt)), Before: advanceUses(times)}
}
