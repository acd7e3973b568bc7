package issuer

import (
	"context"
	"time"

	"rescind"
	"rescind/token"
	"rescind/token/internal/issuing"
)

// Logout ends the session of v on every node ("log out this device"). It revokes all of the session's access and
// refresh tokens, including any issued later. If v has no sid, only v is revoked. Get v from
// token.Verifier.VerifyToEndSession, which also accepts an expired token and one whose logout has failed. Logout is
// safe for concurrent use.
//
// A nil error means that the logout is durable on as many nodes as ack requires; rescind.AckDefault means
// Config.Ack. A check on another node can wait for the logout with the receipt's Version. With
// rescind.ErrUnconfirmed, the logout is in effect, and the receipt lists the members that have not acknowledged it.
// Any other error means that revoking failed.
func (i *Issuer) Logout(ctx context.Context, v *token.Verified, ack rescind.Ack) (rescind.Receipt, error) {
	return i.core.Logout(ctx, &issuing.Verified{Token: v.Token, Details: v}, ack)
}

// LogoutAll ends every session of subject on every node. It covers all tokens issued so far, including those from
// the current millisecond, and those from nodes whose clocks the Checker knows to be ahead (see
// token.PeersChecker). An immediate new login succeeds on this node and on any node that has received the logout.
//
// ack, the receipt and the errors are as for Logout. An invalid subject is an *rescind.InvalidError. LogoutAll is
// safe for concurrent use.
func (i *Issuer) LogoutAll(ctx context.Context, subject string, ack rescind.Ack) (rescind.Receipt, error) {
	return i.core.LogoutAll(ctx, subject, ack)
}

// LogoutOthers ends, on every node, all sessions of the refresh token's subject except the token's own, and returns
// that session's next tokens. The session's old tokens are revoked too, so the client must switch to the new ones.
// If the response is lost, the user has to sign in again. The session's auth_time and absolute expiry do not
// change.
//
// The call counts as a refresh, so its errors are those of Refresh and of LogoutAll. If several sessions call it
// concurrently, one survives, as with LoginOptions.Only. LogoutOthers is safe for concurrent use.
//
// A refresh token that predates the list ends only its own session, and the error is then token.ErrPredated.
//
// With rescind.ErrUnconfirmed, the returned tokens are valid and must be passed to the client. After any other
// failure to revoke, the client can repeat the call with the same token at this Issuer for an hour.
func (i *Issuer) LogoutOthers(
	ctx context.Context, refreshToken string, o RefreshOptions, ack rescind.Ack,
) (_ Pair, receipt rescind.Receipt, _ error) {
	pair, receipt, err := i.core.LogoutOthers(ctx, refreshToken, o.forCore(), ack)
	return Pair(pair), receipt, err
}

// PasswordChanged ends every session of subject that began at or before at, on every node, even one that LogoutOthers
// has kept since. A session that began later, with the new password, stays. To keep the session in which the password
// was changed, use PasswordChangedExcept or LogoutOthers instead.
//
// at is a time on this machine's clock, and the zero time means now. If another node's clock is ahead, sessions
// dated up to that offset after at end too, because they may have begun earlier; see token.PeersChecker. If at is
// more than rescind.MaxClockSkew in the future, the error is an *rescind.InvalidError. ack and the results are as
// for LogoutAll. PasswordChanged is safe for concurrent use.
//
// Prefer the zero time to time.Now(). A login that follows a logout of its subject at once is dated up to
// 2 ms ahead of the clock, and only the zero time reaches that far.
func (i *Issuer) PasswordChanged(
	ctx context.Context, subject string, at time.Time, ack rescind.Ack,
) (rescind.Receipt, error) {
	return i.core.PasswordChanged(ctx, subject, at, ack)
}

// OldPassword returns the revocation that PasswordChanged would make, for callers that revoke it themselves. See
// [Issuer.Complete].
func (i *Issuer) OldPassword(subject string, at time.Time) rescind.Revocation {
	return i.core.OldPassword(subject, at)
}

// PasswordChangedExcept is like PasswordChanged, but spares the session with the given sid, whose tokens are not
// affected. It stores 34 records. Only verifiers with AuthTime look these up; a direct call of a Checker does not.
// If session is not a possible sid of this issuer, the error is an *rescind.InvalidError and nothing is revoked.
//
// No record can exempt a session. So for each of 32 bits of the sid's hash, one record revokes the half of the
// subject's sessions that the kept session is not in. Another session escapes once in 2^32 times.
func (i *Issuer) PasswordChangedExcept(
	ctx context.Context, subject, session string, at time.Time, ack rescind.Ack,
) (rescind.Receipt, error) {
	return i.core.PasswordChangedExcept(ctx, subject, session, at, ack)
}

// OldPasswordExcept returns the revocations that PasswordChangedExcept would make. Revoke all of before, and then
// last.
func (i *Issuer) OldPasswordExcept(
	subject, session string, at time.Time,
) (last rescind.Revocation, before []rescind.Revocation, err error) {
	return i.core.OldPasswordExcept(subject, session, at)
}

// Complete expands a revocation for callers that revoke directly instead of calling LogoutAll or PasswordChanged.
// See [token.Verifier.Complete].
func (i *Issuer) Complete(r rescind.Revocation) (completed rescind.Revocation, before []rescind.Revocation) {
	return i.verifier.Complete(r)
}
