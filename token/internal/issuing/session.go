package issuing

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"rescind"
	"rescind/internal/duration"
	"rescind/internal/nodeapi"
	"rescind/token/internal/names"
)

// Logout implements issuer.Issuer.Logout.
func (i *Issuer) Logout(ctx context.Context, v *Verified, ack rescind.Ack) (rescind.Receipt, error) {
	r := v.Session()
	if entry, ok := v.Published(r); ok {
		return i.end(ctx, ack, r, entry)
	}
	return i.end(ctx, ack, r)
}

// end stores the revocations in before, and then r; see nodeapi.Store.
func (i *Issuer) end(
	ctx context.Context, ack rescind.Ack, r rescind.Revocation, before ...rescind.Revocation,
) (rescind.Receipt, error) {
	lastExpiry := cmp.Or(r.ExpiresAt, i.Config.Now().Add(i.Config.SessionLifetime))
	receipt, err := nodeapi.Store(ctx, i.Config.Revoker, cmp.Or(ack, i.Config.Ack), r, before...)
	if i.Node.Lifetime == nil && nodeapi.Stored(err) {
		err = cmp.Or(nodeapi.Outlasts(receipt, lastExpiry), err)
	}
	if err != nil {
		err = fmt.Errorf("issuer: revoking: %w", err)
	}
	return receipt, err
}

// PasswordChanged implements issuer.Issuer.PasswordChanged.
func (i *Issuer) PasswordChanged(
	ctx context.Context, subject string, at time.Time, ack rescind.Ack,
) (rescind.Receipt, error) {
	return i.endLogins(ctx, subject, i.changedAt(subject, at), ack)
}

// OldPassword implements issuer.Issuer.OldPassword.
func (i *Issuer) OldPassword(subject string, at time.Time) rescind.Revocation {
	return rescind.Revocation{Key: subjectKey(i.Config.Issuer, subject), IssuedBefore: i.changedAt(subject, at)}
}

// PasswordChangedExcept implements issuer.Issuer.PasswordChangedExcept.
func (i *Issuer) PasswordChangedExcept(
	ctx context.Context, subject, session string, at time.Time, ack rescind.Ack,
) (rescind.Receipt, error) {
	last, before, err := i.OldPasswordExcept(subject, session, at)
	if err != nil {
		return rescind.Receipt{}, err
	}
	return i.end(ctx, ack, last, before...)
}

// isSessionID reports whether rand.Text may have returned s.
func isSessionID(s string) bool {
	return len(s) >= 26 && len(s) <= 64 && strings.Trim(s, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") == ""
}

// OldPasswordExcept implements issuer.Issuer.OldPasswordExcept.
func (i *Issuer) OldPasswordExcept(
	subject, session string, at time.Time,
) (last rescind.Revocation, before []rescind.Revocation, err error) {
	last = i.OldPassword(subject, at)
	if err := last.Validate(); err != nil {
		return last, nil, err
	}
	if !isSessionID(session) {
		return last, nil, &rescind.InvalidError{Field: "except", Problem: "is not a session_id; no session was ended"}
	}
	except := i.exception(subject)
	last.Scope = rescind.ScopeJTI
	for _, name := range append(names.Halves(except, session, true), except) {
		last.ID = name.ID
		before = append(before, last)
	}
	// No check looks up this last record. It exists to be acknowledged: any of the others may repeat a record of an
	// earlier password change, and would get that change's receipt.
	last.ID = except.ID + "." + session
	return last, before, nil
}

// exception returns the lookup whose cutoff is the last time that all but one session of subject were ended.
func (i *Issuer) exception(subject string) rescind.Token {
	return rescind.Token{Issuer: i.Config.Issuer, ID: names.ExceptID(subject)}
}

// changedAt converts at to the time of the fastest clock in the cluster, limited to how far ahead a revocation may
// reach. If at is zero, the result covers every login of subject so far.
func (i *Issuer) changedAt(subject string, at time.Time) time.Time {
	if at.IsZero() {
		return duration.Later(i.nextLogin(subject).Time(), i.latest().Truncate(time.Millisecond))
	}
	now := i.Config.Now()
	// A future at gets the offset too, but only as much as leaves an issue time for the next login.
	limit := duration.Later(i.latest(), now.Add(MaxAhead-time.Second))
	ahead := min(i.ahead(), max(0, limit.Sub(at)))
	return at.Add(ahead).Truncate(time.Millisecond) // as sessions are dated; a revocation would round up
}
