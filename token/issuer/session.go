package issuer

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"time"

	"rescind"
	"rescind/internal/logout"
	"rescind/token"
	"rescind/token/internal/names"
)

// Logout ends the session of v, "log out this device", on every node: its
// access and refresh tokens, also those yet to come. A token without sid ends
// alone. Get v from token.Verifier.VerifyToEndSession, which also takes an expired token and one
// whose logout has failed. Safe for concurrent use.
//
// Once it returns nil the logout is durable on as many nodes as ack asks for, and the
// receipt's Version lets a check at another node wait for it. rescind.AckDefault means
// Config.Ack. With rescind.ErrUnconfirmed it stands, and the receipt says who is missing.
// Any other error says why revoking failed.
func (i *Issuer) Logout(ctx context.Context, v *token.Verified, ack rescind.Ack) (rescind.Receipt, error) {
	r := v.Session()
	if entry, ok := v.Published(r); ok {
		return i.end(ctx, ack, r, entry)
	}
	return i.end(ctx, ack, r)
}

// end revokes before and then r; see logout.Store.
func (i *Issuer) end(
	ctx context.Context, ack rescind.Ack, r rescind.Revocation, before ...rescind.Revocation,
) (rescind.Receipt, error) {
	receipt, err := logout.Store(ctx, i.config.Revoker, cmp.Or(ack, i.config.Ack), r, before...)
	if err != nil {
		err = fmt.Errorf("issuer: revoking: %w", err)
	}
	return receipt, err
}

// PasswordChanged ends every session of subject that began at or before at, on every node,
// also one that LogoutOthers has kept since. A session that began later, with the new
// password, stays. To keep the session in which the password was changed, use
// PasswordChangedExcept or LogoutOthers instead.
//
// at is read from this machine's clock, and the zero time stands for now. Where the clock of
// another node is ahead, sessions that are dated later than at by less than that difference end
// as well, since they may have begun before; see token.PeersChecker. at must not lie more than
// rescind.MaxClockSkew ahead; otherwise the error is an *rescind.InvalidError. It is durable
// like LogoutAll. Safe for concurrent use.
//
// Prefer the zero time to time.Now(). A login that follows a logout of its subject at once is dated up to
// 2 ms ahead of the clock, and only the zero time reaches that far.
func (i *Issuer) PasswordChanged(
	ctx context.Context, subject string, at time.Time, ack rescind.Ack,
) (rescind.Receipt, error) {
	return i.endLogins(ctx, subject, i.changedAt(subject, at), ack)
}

// OldPassword returns what PasswordChanged revokes, for whoever does that himself; see Complete.
func (i *Issuer) OldPassword(subject string, at time.Time) rescind.Revocation {
	return rescind.Revocation{Key: subjectKey(i.config.Issuer, subject), IssuedBefore: i.changedAt(subject, at)}
}

// PasswordChangedExcept is PasswordChanged for all sessions but the one with this sid, whose
// tokens stay as good as they are. It takes 34 records. Verifiers with AuthTime know these; a
// Checker that is asked about a rescind.Token directly does not. What can't be a sid of this issuer
// is an *rescind.InvalidError, and ends nothing.
func (i *Issuer) PasswordChangedExcept(
	ctx context.Context, subject, session string, at time.Time, ack rescind.Ack,
) (rescind.Receipt, error) {
	last, before, err := i.OldPasswordExcept(subject, session, at)
	if err != nil {
		return rescind.Receipt{}, err
	}
	return i.end(ctx, ack, last, before...)
}

// sessionID matches what rand.Text returns.
var sessionID = regexp.MustCompile(`^[A-Z2-7]{26,64}$`)

// OldPasswordExcept returns what PasswordChangedExcept revokes: first before, and then last.
func (i *Issuer) OldPasswordExcept(
	subject, session string, at time.Time,
) (last rescind.Revocation, before []rescind.Revocation, err error) {
	last = i.OldPassword(subject, at)
	if err := last.Validate(); err != nil {
		return last, nil, err
	}
	if !sessionID.MatchString(session) {
		return last, nil, &rescind.InvalidError{Field: "except", Problem: "is not a session_id; no session was ended"}
	}
	except := i.exception(subject)
	last.Scope = rescind.ScopeJTI
	for _, name := range append(names.Halves(except, session, true), except) {
		last.ID = name.ID
		before = append(before, last)
	}
	// Nobody looks this one up. It is there to be acknowledged: any of the others may repeat a
	// record of an earlier change, and would be answered with the receipt of that.
	last.ID = except.ID + "." + session
	return last, before, nil
}

// exception is the look-up that says up to when all but one session of subject have been ended.
func (i *Issuer) exception(subject string) rescind.Token {
	return rescind.Token{Issuer: i.config.Issuer, ID: names.ExceptID(subject)}
}

// changedAt returns what the clock that is furthest ahead of all nodes' showed at at, as far as
// a revocation may reach. The zero time covers every login of subject until now.
func (i *Issuer) changedAt(subject string, at time.Time) time.Time {
	if at.IsZero() {
		return latest(i.nextLogin(subject).Time(), i.latest().Truncate(time.Millisecond))
	}
	now := i.config.Now()
	// The result must not be later than the clock that is furthest ahead, because no token is dated later.
	ahead := min(i.ahead(), max(0, now.Add(i.ahead()).Sub(at)))
	return at.Add(ahead).Truncate(time.Millisecond) // as sessions are dated; a revocation would round it up
}
