package replica

import (
	"fmt"
	"time"

	"rescind"
	"rescind/internal/logout"
	"rescind/internal/recordfmt"
)

// Suspension validates the arguments of a Suspend and returns the request to pass to Decide, here or at a member.
// Errors are of type *rescind.InvalidError.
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
			"lies more than %d days ahead; leave it out to suspend for the maximum", rescind.MaxSuspension/(24*time.Hour))}
	default:
		request.End = rescind.MillisOf(s.Until.Add(time.Millisecond - 1))
	}
	return request, err
}

// Reinstatement validates the arguments of a Reinstate and returns the request to pass to Decide. Errors are of type
// *rescind.InvalidError.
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
	return request, err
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

// Decide stamps a request and passes its records to store, which applies a record and makes it as durable as the
// given ack requires. The receipt is that of the decision, with the subject's digest and the decision's end.
//
// A suspension and its lifting each come with an ordinary "log out everywhere", so that followers and feed readers
// that know nothing of decisions refuse at least the tokens that have been issued so far.
func (r *Replica) Decide(
	request recordfmt.Decision, ack rescind.Ack, now time.Time,
	store func(rescind.Record, rescind.Ack) (rescind.Receipt, error),
) (rescind.Receipt, error) {
	next := r.set.Decision(request.Subject).Next(request, rescind.MillisOf(now))
	logOut := func(cutoff rescind.Millis) error {
		expiresAt := recordfmt.RoundExpiry(rescind.MillisOf(now.Add(r.MaxLifetime())), r.MaxLifetime())
		logout := rescind.Record{Digest: next.Subject, IssuedBefore: cutoff, ExpiresAt: expiresAt}
		_, err := store(logout, rescind.AckLocal)
		return err
	}
	if next.Kind == recordfmt.Lift { // first, so that a failure leaves the subject suspended
		if err := logOut(next.End); !logout.Stored(err) {
			return rescind.Receipt{}, err
		}
	}
	receipt, err := store(next.Record(), ack)
	if !logout.Stored(err) {
		return rescind.Receipt{}, err
	}
	if next.Kind == recordfmt.Suspend { // last, so that watchers find the subject suspended when they are called
		// If the decision is unconfirmed, the caller's deadline has passed and this logout may fail for that reason.
		// The decision's error then takes precedence, and makes the caller retry.
		if failure := logOut(rescind.MillisOf(now)); err == nil && !logout.Stored(failure) {
			return rescind.Receipt{}, failure
		}
	}
	receipt.Digest, receipt.IssuedBefore = next.Subject, r.set.Decision(next.Subject).End.Time()
	if next.Kind == recordfmt.LiftUnknown {
		receipt.Warnings = append(receipt.Warnings, "The subject was not suspended, as far as this node knows.")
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
