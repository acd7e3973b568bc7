package rotation

import (
	"time"

	"rescind"
	"rescind/internal/nodeapi"
)

// chainGap is how long before a session's last use a token must have been minted to belong to a second chain.
const chainGap = time.Minute

// Options are the settings of one rotation.
type Options struct {
	Now       rescind.Millis
	ExpiresAt time.Time     // ExpiresAt is until when the token could be refreshed. The records last that long.
	Grace     time.Duration // Grace is how long after the first use a repeat passes.

	// RetryUntilUsed lets a repeat pass after Grace too, until another token of the session has been used.
	RetryUntilUsed bool

	// StartsCounters reports that all nodes read counters. A session that has counters keeps them in any case.
	StartsCounters bool
}

// graceBegan returns the time of the earliest use that is still in its grace period.
func (o Options) graceBegan() rescind.Millis { return o.Now.Add(-o.Grace) }

// Plan says what to do with a presented token. With the zero value, the token passes and nothing is stored. That is
// the plan for a repeat, and for a quick use between two samples.
type Plan struct {
	// IsReplay reports that two parties hold tokens of the session, which must end.
	IsReplay bool

	// Retire is the main record of a token's first use, or nil. It retires the token, unless the use is a sample. The
	// caller must store the counters in Before first.
	Retire *rescind.Revocation
	Before []rescind.Revocation

	// Advice tells the application's developer what to change, or is "". It has no text from the token.
	Advice string
}

// Plan looks t up in the list of c, and decides whether this is the token's first use, a repeat or a replay.
func (t *Token) Plan(c nodeapi.Checker, o Options) Plan {
	s := t.readSession(c)
	isNewest := s.hasAsNewest(t)
	usedSince := func(at rescind.Millis) bool {
		isCountedSince := isNewest && s.isSettled() && s.uses.first >= at
		return isCountedSince || t.hasOwnUseSince(c, at)
	}
	newerBy := t.iat() - s.newest.iat
	predatesLastUse := t.Minted.Add(chainGap) < s.uses.last

	switch {
	case usedSince(o.graceBegan()):
		return Plan{}

	case t.Stated != 0 && newerBy < -sameAge:
		return Plan{IsReplay: true}

	case isNewest && s.uses.generation == s.newest.generation.next():
		// The first record of a successor's use has arrived.
		return Plan{IsReplay: true}

	case usedSince(0):
		// A token that is clearly newer than the last used one was used after it. Its record can still have an earlier
		// time, from a replica that has a slow clock and had not yet learned of the other use.
		followsLastUsed := s.knowsNewestUse() && s.uses.first == s.uses.last && newerBy > sameAge
		isLastUsed := (usedSince(s.uses.last) || followsLastUsed) && !usedSince(s.uses.last+1)
		return Plan{IsReplay: !o.RetryUntilUsed || !isLastUsed}

	case o.RetryUntilUsed && isNewest && predatesLastUse:
		// The session's last use is too late to be that of t's predecessor, even if t has copied its iat. It must be a
		// successor's use, accepted by a replica that had not yet learned of t's use.
		return Plan{IsReplay: s.uses.last < o.graceBegan()}

	case s.hasLeftBehind(t, o):
		return Plan{IsReplay: true}

	case o.RetryUntilUsed && t.Stated != 0 && s.isSettled() && newerBy != 0 && predatesLastUse:
		// The token existed before the last use, so it belongs to a second chain. A thief can start such a chain at any
		// time under RetryUntilUsed. A copied iat says nothing about the token's age, and is exempt.
		return Plan{IsReplay: true, Advice: adviceBackdated}
	}
	return firstUse{token: t, session: s, options: o}.plan()
}

const (
	costsARecord = "each refresh costs a record until its token expires, because "

	adviceNoSession = costsARecord + "a refresh token has no sid of its own; a replay then ends no session, and " +
		"RetryUntilUsed has no effect; give all tokens of a login the same random sid"
	adviceNoIat = costsARecord + "a refresh token has no iat, or the iat of its predecessor; " +
		"set iat to the current time in each token"
	adviceOldNodes = costsARecord + "a node is not known to read counters; RetryUntilUsed then has no effect; " +
		"upgrade all members and followers, and let any wrapper embed the node's own type"
	adviceBackdated = "ended a session whose refresh token was issued before the session's last refresh; " +
		"if you backdate iat, set guard.Config.Issuer.IssuedAtOffset"
)
