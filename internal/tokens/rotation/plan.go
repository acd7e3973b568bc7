package rotation

import (
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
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

	// StartsCounters reports that the node stores counters. A session that has counters keeps them in any case.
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
//
// The first case that applies decides. The comment of each case says what it needs of the cases before it, and why its
// result is safe. Safe means that no honest client loses its session. plan_test.go has a table for each case.
func (t *Token) Plan(c nodeapi.Checker, o Options) Plan {
	p := presentation{token: t, session: t.readSession(c), options: o, list: c}

	switch {
	case p.isRepeatInGrace():
		return Plan{}

	case p.isClearlyOlderThanNewest():
		return Plan{IsReplay: true}

	case p.isBeingReplacedAsNewest():
		return Plan{IsReplay: true}

	case p.isLateRepeat():
		return Plan{IsReplay: !p.mayRetryLate()}

	case p.hasSuccessorAtLaggingReplica():
		return Plan{IsReplay: !p.isLastUseInGrace()}

	case p.isLeftBehindBySample():
		return Plan{IsReplay: true}

	case p.isOfSecondChain():
		return Plan{IsReplay: true, Advice: adviceBackdated}
	}
	return firstUse{token: t, session: p.session, options: o}.plan()
}

// presentation is one request with a refresh token, together with what the list says about the token's session.
type presentation struct {
	token   *Token
	session session
	options Options
	list    nodeapi.Checker // The list holds the token's own record, if there is one.
}

// isRepeatInGrace reports whether a record names the token as used within the grace period. Such a repeat comes from a
// parallel tab or follows a lost answer, and passes. It stores nothing, so repeats cannot extend the period.
//
// This case must be the first, because a slow tab may arrive after the token's successor has been used.
func (p presentation) isRepeatInGrace() bool {
	return p.isUsedSince(p.options.graceBegan())
}

// isClearlyOlderThanNewest reports whether the token's iat precedes the counter "newest" by more than clocks can
// differ. Such a token is a replay, unless isRepeatInGrace has applied.
//
// That is safe because firstUse advances the counter only when the grace periods of all clearly older tokens are over.
// A token without iat has no place in that order, and is exempt.
func (p presentation) isClearlyOlderThanNewest() bool {
	return p.token.Stated != 0 && p.newerBy() < -sameAge
}

// isBeingReplacedAsNewest reports whether the counter "newest" names the token, while the counter "uses" is already one
// generation ahead. The use of a later token has advanced both counters, and only the first record has arrived. The
// token is a replay, unless isRepeatInGrace has applied.
//
// That is safe because isClearlyOlderThanNewest gives the same result once the second record has arrived.
func (p presentation) isBeingReplacedAsNewest() bool {
	s := p.session
	isUsesAhead := s.uses.generation == s.newest.generation.next()
	return p.isNewest() && isUsesAhead
}

// isLateRepeat reports whether a record names the token as used. Unless isRepeatInGrace has applied, that use precedes
// the grace period, and the token is a replay. mayRetryLate is the one exception.
//
// That is safe because the record identifies this very token, and needs no order among the session's tokens.
func (p presentation) isLateRepeat() bool {
	return p.isUsedSince(0)
}

// mayRetryLate reports whether Options.RetryUntilUsed excuses a late repeat, because the token's use is the session's
// last one.
func (p presentation) mayRetryLate() bool {
	if !p.options.RetryUntilUsed {
		return false
	}
	s := p.session

	// A token that is clearly newer than the last used one was used after it. Its record can still have an earlier
	// time, from a replica that has a slow clock and had not yet learned of the other use.
	isNewestUsedLast := s.knowsNewestUse() && s.uses.first == s.uses.last
	followsLastUsed := isNewestUsedLast && p.newerBy() > sameAge
	hasNoLaterUse := p.isUsedSince(s.uses.last) || followsLastUsed

	// If the counter "uses" has missed the token's own use, it may have missed a successor's use too.
	isMissedByCounter := p.isUsedSince(s.uses.last + 1)
	return hasNoLaterUse && !isMissedByCounter
}

// hasSuccessorAtLaggingReplica reports whether the counter "newest" names the token, and the counter "uses" holds a
// successor's use. A replica accepted that successor before it had learned of the token's own use, so the generations
// of the counters differ, and isLateRepeat has not applied. Only Options.RetryUntilUsed records such uses.
//
// The session's last use is too late to be that of the token's predecessor, even if the token has copied its iat. The
// token's own use is therefore no later than that last use. It is safe to call the token a replay once the grace period
// of the last use is over.
func (p presentation) hasSuccessorAtLaggingReplica() bool {
	return p.options.RetryUntilUsed && p.isNewest() && p.predatesLastUse()
}

func (p presentation) isLastUseInGrace() bool {
	return p.session.uses.last >= p.options.graceBegan()
}

// isLeftBehindBySample reports whether the session's sample proves that the token was used before the grace period,
// although no record names the token. The token is then a replay. A token that has a record must not get here, because
// isRepeatInGrace and isLateRepeat know the exact time of its use.
//
// isClearlyOlderThanNewest gives the same proof for older tokens, and this case covers the time since. It is safe
// because a token was used before any later token of its chain. A token without iat is exempt.
func (p presentation) isLeftBehindBySample() bool {
	s := p.session
	sample := s.quick.sample
	if sample.used == 0 || p.token.Stated == 0 {
		return false
	}

	iat := p.token.iat()
	if iat < sample.iat-sameAge {
		return sample.used < p.options.graceBegan()
	}

	// If the session has slowed down since the sample, the token may precede the newest one by less than sameAge. The
	// successor of the newest token was minted after that token's use, and the sample tells what iat the issuer sets at a
	// given time, even if it backdates. That estimate compares the clocks of two replicas, and those of two issuers, so
	// it allows for both differences. A token with the same iat as the newest one may have copied it, and is exempt.
	sinceSample := s.uses.first.Time().Sub(sample.used.Time())
	earliestSuccessor := sample.iat + sinceSample - sameAge - rescind.MaxClockSkew
	return s.knowsNewestUse() && iat < min(earliestSuccessor, s.newest.iat)
}

// isOfSecondChain reports whether an unused token already existed well before the session's last use. Such a token
// does not descend from that use, so two parties hold tokens of the session. Under Options.RetryUntilUsed, a thief can
// start such a second chain at any time. A used token must not get here, because its retry would look the same.
//
// That is safe because an honest client holds the token from its last refresh, and chainGap exceeds the difference
// between clocks. The application must declare any backdating. A missing or copied iat says nothing about the token's
// age, and is exempt. So is a session of whose latest rotation only one record has arrived.
func (p presentation) isOfSecondChain() bool {
	if !p.options.RetryUntilUsed || !p.session.isSettled() {
		return false
	}
	hasOwnIat := p.token.Stated != 0 && p.newerBy() != 0
	return hasOwnIat && p.predatesLastUse()
}

// isUsedSince reports whether the counters or the token's own record state a use of the token at the given time or
// later.
func (p presentation) isUsedSince(at rescind.Millis) bool {
	s := p.session
	isCountedSince := p.isNewest() && s.isSettled() && s.uses.first >= at
	return isCountedSince || p.token.hasOwnUseSince(p.list, at)
}

// isNewest reports whether the counter "newest" names the token.
func (p presentation) isNewest() bool { return p.session.hasAsNewest(p.token) }

// newerBy returns how far the token's iat lies after that of the counter "newest". It is negative for an older token.
func (p presentation) newerBy() time.Duration { return p.token.iat() - p.session.newest.iat }

// predatesLastUse reports whether the token was minted more than chainGap before the session's last use.
func (p presentation) predatesLastUse() bool {
	return p.token.Minted.Add(chainGap) < p.session.uses.last
}

const (
	costsARecord = "each refresh costs a record until its token expires, because "

	adviceNoSession = costsARecord + "a refresh token has no sid of its own; a replay then ends no session, and " +
		"RetryUntilUsed has no effect; give all tokens of a login the same random sid"
	adviceNoIat = costsARecord + "a refresh token has no iat, or the iat of its predecessor; " +
		"set iat to the current time in each token"
	adviceNoCounters = costsARecord + "the node is not known to store counters; RetryUntilUsed then has no effect; " +
		"let any wrapper embed the node's own type"
	adviceBackdated = "ended a session whose refresh token was issued before the session's last refresh; " +
		"if you backdate iat, set guard.Config.Issuer.IssuedAtOffset"
)
