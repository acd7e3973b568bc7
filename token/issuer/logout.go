package issuer

import (
	"context"
	"time"

	"rescind"
	"rescind/token"
	"rescind/token/internal/issuing"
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
	return i.core.Logout(ctx, &issuing.Verified{Token: v.Token, Details: v}, ack)
}

// LogoutAll ends every session of subject on every node: everything that it has
// been issued by now, also in this very millisecond, and where a clock is ahead of this
// one's, as far as the Checker knows of that (token.PeersChecker). A login right afterwards,
// on this node or on one that has heard of it, is later and stands.
// ack, the receipt and the errors are as for Logout; the error is an
// *rescind.InvalidError for an unacceptable subject. Safe for concurrent use.
func (i *Issuer) LogoutAll(ctx context.Context, subject string, ack rescind.Ack) (rescind.Receipt, error) {
	return i.core.LogoutAll(ctx, subject, ack)
}

// LogoutOthers ends, on every node, all sessions of the refresh token's subject except the token's own, and returns
// that session's next tokens. The session's old tokens end as well, so the client must take up the new ones; if the
// answer is lost, the user has to sign in again. auth_time and the hard end of the session stay as they were. The
// call counts as a refresh, so its errors are those of Refresh and of LogoutAll. If several sessions call it at
// once, one survives, as with LoginOptions.Only. Safe for concurrent use.
//
// With rescind.ErrUnconfirmed the tokens are good, and the client must get them. After another
// failure to revoke, the client can repeat the call with the same token at this Issuer for an hour.
func (i *Issuer) LogoutOthers(
	ctx context.Context, refreshToken string, o RefreshOptions, ack rescind.Ack,
) (_ Pair, receipt rescind.Receipt, _ error) {
	pair, receipt, err := i.core.LogoutOthers(ctx, refreshToken, o.forCore(), ack)
	return Pair(pair), receipt, err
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
	return i.core.PasswordChanged(ctx, subject, at, ack)
}

// OldPassword returns what PasswordChanged revokes, for whoever does that himself; see Complete.
func (i *Issuer) OldPassword(subject string, at time.Time) rescind.Revocation {
	return i.core.OldPassword(subject, at)
}

// PasswordChangedExcept is PasswordChanged for all sessions but the one with this sid, whose
// tokens stay as good as they are. It takes 34 records. Verifiers with AuthTime know these; a
// Checker that is asked about a rescind.Token directly does not. What can't be a sid of this issuer
// is an *rescind.InvalidError, and ends nothing.
//
// No record can exempt a session. So for each of 32 bits of the sid's hash, one record revokes the half of the
// subject's sessions that the kept session is not in. Another session escapes once in 2^32 times.
func (i *Issuer) PasswordChangedExcept(
	ctx context.Context, subject, session string, at time.Time, ack rescind.Ack,
) (rescind.Receipt, error) {
	return i.core.PasswordChangedExcept(ctx, subject, session, at, ack)
}

// OldPasswordExcept returns what PasswordChangedExcept revokes: first before, and then last.
func (i *Issuer) OldPasswordExcept(
	subject, session string, at time.Time,
) (last rescind.Revocation, before []rescind.Revocation, err error) {
	return i.core.OldPasswordExcept(subject, session, at)
}

// Complete is for whoever revokes without LogoutAll and PasswordChanged. See
// [token.Verifier.Complete].
func (i *Issuer) Complete(r rescind.Revocation) (whole rescind.Revocation, before []rescind.Revocation) {
	return i.verifier.Complete(r)
}
