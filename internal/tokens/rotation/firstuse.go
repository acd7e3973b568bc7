package rotation

import (
	"cmp"

	"rescind"
)

// maxQuickRecords is how many of a session's quick uses get a record of their own.
const maxQuickRecords = 8

// firstUse plans the records of a token of which no use is known.
type firstUse struct {
	token   *Token
	session session
	options Options
}

// plan chooses the cheapest records that are safe. The package comment describes the choices.
func (f firstUse) plan() Plan {
	t := f.token
	s := f.session
	next := t.asNewest(s.newest.generation.next())

	switch {
	case len(t.Sessions) == 0:
		return Plan{Retire: new(t.OwnRecord(f.options.Now, f.options.ExpiresAt)), Advice: adviceNoSession}

	case !f.options.StartsCounters && s == session{}:
		return Plan{Retire: new(t.OwnRecord(f.options.Now, f.options.ExpiresAt)), Advice: adviceNoCounters}

	case t.Stated == 0:
		return f.withOwnRecord(adviceNoIat)

	case s.hasAsNewest(t): // A parallel tab has used t, and the time of that use has not arrived.
		return f.advanceNewest(s.newest, f.usedAt())

	case f.hasCopiedIat():
		return f.withOwnRecord(adviceNoIat)

	case f.isOld() && s.admits(next):
		return f.advanceNewest(next, f.usedAt())

	case s.quick.records < maxQuickRecords:
		return f.withOwnRecord("")

	case f.options.RetryUntilUsed && f.isNearAGap(t.Minted):
		// Without a record, a repeat of t would look like a second chain.
		return f.withOwnRecord("")
	}
	return f.asSample()
}

// usedAt returns the time that the records give to this use.
//
// Each use is dated after the previous one, even if that was on a replica with a faster clock. A replica that writes no
// counters does not advance uses.last. If the token has copied an iat that is still in the future, that replica has
// dated the previous use at Token.Dated.
func (f firstUse) usedAt() rescind.Millis {
	afterPrevious := max(f.session.uses.last, f.token.Dated) + 1
	latest := f.options.Now.Add(rescind.MaxClockSkew)
	return max(f.options.Now, f.token.Dated, min(afterPrevious, latest))
}

// hasAged reports whether a whole grace period has passed since the given time, even if that time comes from another
// clock and has whole seconds.
func (f firstUse) hasAged(since rescind.Millis) bool {
	return since.Add(f.options.Grace+sameAge) <= f.options.Now
}

// isNearAGap reports whether chainGap will have passed since the given time before this use's grace period ends.
func (f firstUse) isNearAGap(since rescind.Millis) bool {
	return since.Add(chainGap) < f.usedAt().Add(f.options.Grace)
}

// isOld reports whether the grace period of the token's predecessor is over. Only then may the token become the
// session's newest, which makes a repeat of that predecessor a replay.
func (f firstUse) isOld() bool {
	minted := f.token.Minted
	if f.options.RetryUntilUsed { // This option requires the application to declare any backdating.
		return f.hasAged(minted)
	}

	// The token was minted after all earlier uses, so they bound its age even if the issuer backdates iat.
	minted = max(minted, f.session.quick.sample.used)
	if f.session.isSettled() {
		minted = max(minted, f.session.uses.first)
	}
	return f.hasAged(minted)
}

// hasCopiedIat reports whether the token has the iat of the session's newest token, and not merely because the session
// has refreshed twice in one second.
func (f firstUse) hasCopiedIat() bool {
	hasSameIat := f.token.iat() == f.session.newest.iat
	if !hasSameIat || !f.hasAged(f.token.Minted) {
		return false
	}

	// The late retry of a quick use can have the iat of a sample.
	if f.options.RetryUntilUsed {
		return f.session.newest.fingerprint != noToken
	}

	// A backdated token looks aged at once, so that second must be over on every clock.
	return f.session.uses.first.Add(sameAge) < f.options.Now
}

// advanceNewest sets the session's newest token to n, as used at the given time.
func (f firstUse) advanceNewest(n newest, at rescind.Millis) Plan {
	times := uses{first: at, last: at, generation: n.generation}
	return Plan{Retire: new(f.counter(f.key(), n.encode())), Before: f.usesRecord(times)}
}

// withOwnRecord retires the token by a record of its own, and counts that record. Once the count is full, the use is
// also stored as the sample. A backdated successor would otherwise look old, and could take another record.
func (f firstUse) withOwnRecord(advice string) Plan {
	at := f.options.Now
	if f.options.RetryUntilUsed {
		at = f.usedAt()
	}
	plan := Plan{
		Retire: new(f.token.OwnRecord(at, f.options.ExpiresAt)),
		Before: f.noteLastUse(at),
		Advice: advice,
	}

	records := f.session.quick.records
	switch {
	case f.token.Stated == 0: // The count serves only tokens that a counter can retire.
	case records < maxQuickRecords:
		plan.Before = append(plan.Before, f.quickRecord(quick{records: records + 1}))
	default:
		plan.Before = append(plan.Before, f.sampleRecord())
	}
	return plan
}

// asSample makes this use the session's sample, unless the previous sample is still in its grace period. Once that
// period is over, so are those of all earlier uses, and the counter "newest" can retire the tokens that are clearly
// older than the previous sample.
func (f firstUse) asSample() Plan {
	s := f.session
	previous := s.quick.sample
	if previous.used >= f.options.graceBegan() {
		return Plan{}
	}

	at := f.usedAt()
	next := newest{iat: previous.iat, fingerprint: noToken, generation: s.newest.generation.next()}
	if s.admits(next) {
		plan := f.advanceNewest(next, at)
		plan.Before = append(plan.Before, f.sampleRecord())
		return plan
	}
	return Plan{Retire: new(f.sampleRecord()), Before: f.noteLastUse(at)}
}

// noteLastUse returns the records by which a repeat of an earlier token learns of a use that leaves the counter
// "newest" as it is. Only Options.RetryUntilUsed needs that.
func (f firstUse) noteLastUse(at rescind.Millis) []rescind.Revocation {
	if !f.options.RetryUntilUsed {
		return nil
	}

	times := f.session.uses
	times.first = min(cmp.Or(times.first, at), at)
	times.last = at
	return f.usesRecord(times)
}

func (f firstUse) usesRecord(u uses) []rescind.Revocation {
	return []rescind.Revocation{f.counter(usesKey(f.key()), u.encode())}
}

func (f firstUse) sampleRecord() rescind.Revocation {
	return f.quickRecord(quick{sample: sample{used: f.usedAt(), iat: f.token.iat()}})
}

func (f firstUse) quickRecord(q quick) rescind.Revocation {
	return f.counter(quickKey(f.key()), q.encode())
}

// key returns the key under which the session's "newest" counter is stored.
func (f firstUse) key() rescind.Key {
	return rescind.Key{Scope: rescind.ScopeSID, Issuer: f.token.Issuers[0], ID: f.token.Sessions[0]}
}

func (f firstUse) counter(key rescind.Key, value rescind.Counter) rescind.Revocation {
	return rescind.Revocation{Key: key, Counter: value, ExpiresAt: f.options.ExpiresAt}
}
