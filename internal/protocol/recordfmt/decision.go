package recordfmt

import (
	"time"

	"rescind"
)

// DecisionKind says what was decided.
type DecisionKind uint8

const (
	// Suspend refuses the subject's tokens until the decision ends.
	Suspend DecisionKind = iota + 1

	// Lift ends a suspension that the deciding node knew of.
	Lift

	// LiftUnknown is a reinstatement at a node that knew of no suspension. It must not log out a subject that was
	// never suspended, but it must win over an earlier suspension that is still in transit. It is therefore stored
	// under a second digest, and its only effect is to shorten a suspension under the main digest; see
	// [ResolveDecision]. Its record expires once no such suspension can arrive any more. If one does arrive, a member
	// replaces the LiftUnknown by a Lift; see [LastingLift].
	LiftUnknown
)

// Decision is a suspension or a reinstatement. The zero value is no decision.
type Decision struct {
	Subject rescind.Digest // the digest of the subject's key
	Kind    DecisionKind
	Stamp   rescind.Millis // orders the decisions about one subject
	End     rescind.Millis // tokens issued up to this time are refused
}

// MaxDecisionSpan is rescind.MaxSuspension in milliseconds.
const MaxDecisionSpan = rescind.Millis(rescind.MaxSuspension / time.Millisecond)

const (
	codeBits   = 21
	leastValue = rescind.Millis(1) << 60 // a stamp in 1987, and far above any revocation's cutoff
	lastStamp  = 1<<42 - 2               // in 2109

	second = 1000
	minute = 60 * second
	day    = 24 * 60 * minute
)

// tiers divides the codes of an end into consecutive ranges. The nth code of a tier stands for n units after the
// stamp, with the stamp rounded down to the unit. The codes after the last tier stand for MaxDecisionSpan after the
// stamp. This table is part of the stored format.
var tiers = [...]struct {
	kind        DecisionKind
	unit, codes rescind.Millis
}{
	{LiftUnknown, 1, 1 << 15},
	{Lift, 1, 1 << 15},
	{Suspend, second, 14*day/second + 2},
	{Suspend, minute, 366*day/minute + 2},
	{Suspend, 15 * minute, MaxDecisionSpan/(15*minute) + 2},
}

// DecisionDigests returns the digests under which the decisions about a subject are stored. The second is
// for LiftUnknown.
func DecisionDigests(subject rescind.Digest) (main, liftUnknown rescind.Digest) {
	return subject.OfIssuer(subject.Issuer() ^ 1), subject.OfIssuer(subject.Issuer() ^ 2)
}

// flip maps a subject's digest to the digest of its decisions of that kind, and back.
func flip(d rescind.Digest, kind DecisionKind) rescind.Digest {
	main, liftUnknown := DecisionDigests(d)
	if kind == LiftUnknown {
		return liftUnknown
	}
	return main
}

// retention is how long a decision is kept after its stamp. A decision must outlast every earlier suspension that
// a backup or a returning node may bring, and the tokens that such a suspension refuses. Retention depends on no
// setting, so a later decision never expires before an earlier one.
const retention = MaxDecisionSpan + day + rescind.Millis(rescind.MaxLifetimeLimit/time.Millisecond)

// expiryStep is the unit to which a decision's expiry is rounded up, so that decisions occupy few expiry buckets.
const expiryStep = 30 * day

const (
	// MaxDecisionDelay is the greatest age of a stamp that a member accepts from a follower. It allows for the longest
	// wait of an HTTP request and for the clock skew of two hops.
	MaxDecisionDelay = time.Minute + 2*rescind.MaxClockSkew

	// LiftUnknownRetention is the initial retention of a LiftUnknown, counted from its stamp. Members extend that time
	// while any member is unreachable, up to MaxLiftUnknownRetention.
	LiftUnknownRetention    = 15 * time.Minute
	MaxLiftUnknownRetention = 7 * 24 * time.Hour
)

// Record returns the record of d, with the end rounded up. The end of a reinstatement may lie at most
// rescind.MaxClockSkew after its stamp.
func (d Decision) Record() rescind.Record {
	stamp := min(max(d.Stamp, leastValue>>codeBits), lastStamp)
	r := rescind.Record{
		Digest:       flip(d.Subject, d.Kind),
		IssuedBefore: stamp<<codeBits | encodeEnd(d.Kind, stamp, max(d.End, stamp)),
		ExpiresAt:    lastingExpiry(stamp),
	}
	if d.Kind == LiftUnknown {
		r.ExpiresAt = stamp.Add(LiftUnknownRetention)
	}
	return r
}

func lastingExpiry(stamp rescind.Millis) rescind.Millis {
	return ((stamp+retention)/expiryStep + 1) * expiryStep
}

// IncludesDecision reports whether r, the record in effect for a subject, is joined with [Decision.Revocation]. The
// subject has then been suspended at some time, because no logout is kept that long.
func IncludesDecision(r rescind.Record, now rescind.Millis) bool {
	return r.ExpiresAt > now.Add(rescind.MaxLifetimeLimit)+expiryStep
}

// IsProvisional reports whether r holds a LiftUnknown that expires within MaxLiftUnknownRetention. Release 0.3
// keeps a LiftUnknown as long as any other decision.
func IsProvisional(r rescind.Record) bool {
	d := DecisionOf(r)
	return d.Kind == LiftUnknown && r.ExpiresAt <= d.Stamp.Add(MaxLiftUnknownRetention)
}

func encodeEnd(kind DecisionKind, stamp, end rescind.Millis) (code rescind.Millis) {
	for _, tier := range tiers {
		units := (end+tier.unit-1)/tier.unit - stamp/tier.unit
		if tier.kind == kind && units < tier.codes && end-stamp < MaxDecisionSpan {
			return code + units
		}
		code += tier.codes
	}
	return code
}

// IsDecision reports whether r holds a decision.
func IsDecision(r rescind.Record) bool {
	return r.IssuedBefore >= leastValue && r.IssuedBefore != rescind.Ever && r.Digest.Scope() == rescind.ScopeSub
}

// DecisionOf returns the decision that r holds, or the zero Decision if r is a revocation. It ignores r.ExpiresAt.
func DecisionOf(r rescind.Record) Decision {
	if !IsDecision(r) {
		return Decision{}
	}
	stamp, code := r.IssuedBefore>>codeBits, r.IssuedBefore&(1<<codeBits-1)
	d := Decision{Kind: Suspend, Stamp: stamp, End: stamp + MaxDecisionSpan}
	for _, tier := range tiers {
		if code < tier.codes {
			d.Kind, d.End = tier.kind, (stamp/tier.unit+code)*tier.unit
			break
		}
		code -= tier.codes
	}
	d.Subject = flip(r.Digest, d.Kind)
	return d
}

// ResolveDecision returns the decision in effect, given what is stored under the two Digests of a subject. If only a
// LiftUnknown is stored, the result has its stamp and refuses no token.
func ResolveDecision(main, liftUnknown Decision) Decision {
	if liftUnknown.Stamp <= main.Stamp {
		return main
	}
	if main.Kind == Suspend {
		liftUnknown.End = min(liftUnknown.End, main.End)
	} else {
		liftUnknown.End = main.End
	}
	return liftUnknown
}

// LastingLift returns the Lift that has the same effect as liftUnknown has on the suspension main. Without that Lift,
// the suspension would take effect again when liftUnknown expires. ok is false if liftUnknown shortens no suspension.
func LastingLift(main, liftUnknown Decision) (lift Decision, ok bool) {
	if main.Kind != Suspend || liftUnknown.Stamp <= main.Stamp || liftUnknown.End >= main.End {
		return Decision{}, false
	}
	liftUnknown.Kind = Lift
	return liftUnknown, true
}

// Covers reports whether d refuses a token of its subject that was issued at issuedAt.
func (d Decision) Covers(issuedAt rescind.Millis) bool { return d.End != 0 && issuedAt <= d.End }

// SuspendsAt reports whether d is a suspension that has not ended at now.
func (d Decision) SuspendsAt(now rescind.Millis) bool { return d.Kind == Suspend && now <= d.End }

// WithStamp returns the request d with another stamp. A suspension without an end remains one.
func (d Decision) WithStamp(stamp rescind.Millis) Decision {
	switch {
	case d.Kind != Suspend:
		d.End = min(d.End, stamp.Add(rescind.MaxClockSkew))
	case d.End == d.Stamp+MaxDecisionSpan:
		d.End = stamp + MaxDecisionSpan
	}
	d.Stamp = stamp
	return d
}

// After returns the request d with a stamp that is greater than earlier.
func (d Decision) After(earlier rescind.Millis) Decision { return d.WithStamp(max(d.Stamp, earlier+1)) }

// Supersedes reports whether d, the decision in effect, wins over request. Of two decisions with the same stamp, the
// longer suspension wins. A decision does not supersede its own request.
func (d Decision) Supersedes(request Decision) bool {
	if d.Stamp != request.Stamp {
		return d.Stamp > request.Stamp
	}
	return d.Kind == Suspend && d.Record().IssuedBefore > request.Record().IssuedBefore
}

// Next returns the decision to store for request at now, given the decision d that is in effect. The result has the
// request's stamp, so a copy of a request that arrives late cannot undo a later decision.
func (d Decision) Next(request Decision, now rescind.Millis) Decision {
	next, suspended := request, d.SuspendsAt(min(now, request.Stamp))
	if request.Kind != Suspend {
		next.Kind = LiftUnknown
		if repeated := d.Kind == Lift && d.Stamp == request.Stamp; suspended || repeated {
			next.Kind = Lift
		}
	}
	// The end of an earlier reinstatement may lie a little ahead of now. The tokens that it covers must stay refused.
	if next.Kind != LiftUnknown && !suspended && !d.Supersedes(request) {
		next.End = max(next.End, d.End)
	}
	return DecisionOf(next.Record())
}

// Revocation returns the ordinary record that refuses the same tokens as d. Nodes never store it.
func (d Decision) Revocation() rescind.Record {
	return rescind.Record{Digest: d.Subject, IssuedBefore: d.End, ExpiresAt: lastingExpiry(d.Stamp)}
}

// Public returns d as the watchers of a node see it.
func (d Decision) Public() rescind.Decision {
	return rescind.Decision{Subject: d.Subject, Suspended: d.Kind == Suspend, IssuedBefore: d.End}
}
