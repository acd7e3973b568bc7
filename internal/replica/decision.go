package replica

import (
	"fmt"
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/recordfmt"
)

// Suspension validates the arguments of a Suspend and returns the request to pass to Decide, here or at a member.
// Errors are of type *rescind.InvalidError.
//
// A decision is a suspension or a reinstatement of one subject. Its stamp is a timestamp that orders it among that
// subject's decisions. The request's stamp is now, or just after the latest decision that this node holds.
func (r *Replica) Suspension(s rescind.Suspension, ack rescind.Ack, now time.Time) (recordfmt.Decision, error) {
	request, err := r.request(s.Key(), recordfmt.Suspend, ack, now)
	switch {
	case err != nil:
	case s.Until.IsZero():
		request.End = request.Stamp + recordfmt.MaxDecisionSpan
	case !s.Until.After(now):
		err = &rescind.InvalidError{
			Field: "until", Problem: "is in the past; to lift a suspension, reinstate the subject",
		}
	case s.Until.After(now.Add(rescind.MaxSuspension)):
		err = &rescind.InvalidError{Field: "until", Problem: fmt.Sprintf(
			"lies more than %d days ahead; suspend without an end instead", rescind.MaxSuspension/(24*time.Hour))}
	default:
		request.End = rescind.MillisOf(s.Until.Add(time.Millisecond - 1))
	}
	return r.stampAfterLatest(request), err
}

// Reinstatement validates the arguments of a Reinstate and returns the request to pass to Decide. Its stamp and
// its errors are as for Suspension.
func (r *Replica) Reinstatement(s rescind.Reinstatement, ack rescind.Ack, now time.Time) (recordfmt.Decision, error) {
	request, err := r.request(s.Key(), recordfmt.Lift, ack, now)
	switch {
	case err != nil:
	case s.IssuedBefore.After(now.Add(rescind.MaxClockSkew)):
		err = &rescind.InvalidError{
			Field: "issued_before", Problem: "lies in the future; a later login could then never succeed",
		}
	case s.IssuedBefore.After(now):
		request.End = rescind.MillisOf(s.IssuedBefore)
	}
	return r.stampAfterLatest(request), err
}

func (r *Replica) request(
	key rescind.Key, kind recordfmt.DecisionKind, ack rescind.Ack, now time.Time,
) (recordfmt.Decision, error) {
	if err := key.Validate(); err != nil {
		return recordfmt.Decision{}, err
	}
	at := rescind.MillisOf(now)
	return recordfmt.Decision{Subject: r.Digest(key), Kind: kind, Stamp: at, End: at}, ack.Validate()
}

// stampAfterLatest returns request with a stamp that is later than that of the subject's latest decision in the set.
func (r *Replica) stampAfterLatest(request recordfmt.Decision) recordfmt.Decision {
	return request.After(r.set.Decision(request.Subject).Stamp)
}

// Decide derives the records of a request, and calls store for each. store must apply the record and make it as durable
// as the given ack requires. The receipt is that of the decision in effect afterwards, with the subject's digest and
// the decision's end.
//
// A request can be delayed, and a follower may send it to several members. Its records are therefore dated by its
// stamp, not by now. If a later decision is in effect, the receipt has the warning nodeapi.Superseded, and ack applies
// to that decision.
//
// A suspension and its lifting each come with an ordinary "log out everywhere", so that followers and feed readers
// that know nothing of decisions refuse at least the tokens that have been issued so far.
func (r *Replica) Decide(
	request recordfmt.Decision, ack rescind.Ack, now time.Time,
	store func(rescind.Record, rescind.Ack) (rescind.Receipt, error),
) (rescind.Receipt, error) {
	held := r.set.Decision(request.Subject)
	next, superseded := held.Next(request, rescind.MillisOf(now)), held.Supersedes(request)
	logoutUpTo := func(cutoff rescind.Millis) rescind.Record {
		retention := r.Retention(rescind.MillisOf(now))
		expiresAt := recordfmt.RoundExpiry(rescind.MillisOf(now.Add(retention)), retention)
		return rescind.Record{Digest: next.Subject, IssuedBefore: cutoff, ExpiresAt: expiresAt}
	}

	// The winner is the decision in effect afterwards. Some requests need another record, first, which is stored before
	// the winner, so that a failure between the two writes leaves the subject suspended.
	var first rescind.Record
	winner := next
	switch {
	case superseded:
		winner = held
		if next.Kind == recordfmt.Suspend { // The suspension still refuses the tokens up to the later decision.
			first = next.Record()
		}
	case next.Kind == recordfmt.Lift:
		first = logoutUpTo(next.End)
	case next.Kind == recordfmt.LiftUnknown:
		// If an earlier LiftUnknown has lifted a suspension, store it as a Lift first. Otherwise next would replace it,
		// move the suspension's end forward, and so end the logins since the earlier reinstatement.
		if lift, ok := r.set.LastingLift(next.Subject); ok {
			first = lift.Record()
		}
	}

	writeOf := func(record rescind.Record) nodeapi.Write {
		return func(ack rescind.Ack) (rescind.Receipt, error) { return store(record, ack) }
	}
	var writes []nodeapi.Write
	if first != (rescind.Record{}) {
		writes = append(writes, writeOf(first))
	}
	winnerIndex := len(writes)
	writes = append(writes, writeOf(winner.Record()))
	if next.Kind == recordfmt.Suspend { // last, so that watchers find the subject suspended when they are called
		writes = append(writes, writeOf(logoutUpTo(min(rescind.MillisOf(now), next.Stamp))))
	}
	receipts, err := nodeapi.InOrder(ack, writes...)
	if !nodeapi.Stored(err) {
		return rescind.Receipt{}, err
	}

	receipt := receipts[winnerIndex]
	receipt.Digest, receipt.IssuedBefore = next.Subject, r.set.Decision(next.Subject).End.Time()
	if superseded {
		receipt.Warnings = append(receipt.Warnings, nodeapi.Superseded)
	} else if next.Kind == recordfmt.LiftUnknown {
		receipt.Warnings = append(receipt.Warnings, nodeapi.WasNotSuspended)
	}
	return receipt, err
}

// SuspendedUntil returns when the suspension of a subject ends. ok is false if the subject is not suspended at now.
// It takes no lock and does not allocate.
func (r *Replica) SuspendedUntil(issuer, subject string, now time.Time) (until time.Time, ok bool) {
	d := r.set.Decision(r.Digest(rescind.Key{Scope: rescind.ScopeSub, Issuer: issuer, ID: subject}))
	if !d.SuspendsAt(rescind.MillisOf(now)) {
		return time.Time{}, false
	}
	return d.End.Time(), true
}
