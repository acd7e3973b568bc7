package token

import (
	"errors"
	"slices"
	"time"

	"rescind"
	"rescind/internal/problem"
	"rescind/token/internal/names"
)

// VerifyToEndSession verifies an access token whose holder logs out on this device. Revoke
// [Verified.Session] afterwards. Use it in place of Middleware on a logout route, because it
// accepts tokens that Verify refuses:
//
//   - An expired token, since its session can still be refreshed. It may have expired up to the
//     maximum token lifetime ago.
//   - The refresh token of a library, which many clients send to log out. Those of package issuer are refused.
//   - A token that only its own unconfirmed logout refuses, so that a failed logout can be
//     repeated. If another unconfirmed revocation refuses it, the error is an *UnconfirmedError.
//   - A token that predates the list. Without a logout, that token would pass again if the list met
//     an older list and took its start time.
//   - Any token while this node is stale or lacks the issuer's status list, and a bound token
//     without a proof. Refusing those would leave the user logged in.
//
// A token that is durably revoked is refused with ErrRevoked.
func (v *Verifier) VerifyToEndSession(raw string) (*Verified, error) {
	verified, _, err := v.verifyToLogOut(raw, (*Verified).Session)
	if err == nil && !verified.canEnd(verified.Session()) {
		return nil, errExpired
	}
	return verified, err
}

// VerifyToEndSubject is like VerifyToEndSession, but for "log out everywhere". Afterwards, pass [Verified.Subject]
// to [Verifier.Complete] and revoke the results. VerifyToEndSubject rejects expired tokens, except within the
// issuer's RefreshWindow. If the logout is a retry, Subject keeps the first attempt's IssuedBefore, so that later
// logins are not affected.
//
// A token that predates the list is refused with ErrPredated: it may be a stolen token whose logout was forgotten, so
// it must not end later logins. End its own session with VerifyToEndSession, and then answer with that error.
func (v *Verifier) VerifyToEndSubject(raw string) (*Verified, error) {
	verified, repeated, err := v.verifyToLogOut(raw, (*Verified).Subject)
	switch {
	case err != nil:
		return nil, err
	case repeated != nil:
		verified.firstCutoff = repeated.Record.IssuedBefore
		return verified, nil
	case v.config.Checker != nil && check(v.config.Checker, verified) == rescind.Predated:
		return nil, v.predatedError(verified)
	}
	r := Inspection{}.options()
	r.foreignRefresh, r.inWindow = true, true
	return v.verify(raw, r)
}

// verifyToLogOut verifies the token of a logout. logout returns the revocation that the token's holder asks for. If
// that revocation is unconfirmed and nothing else refuses the token, repeated is its record.
func (v *Verifier) verifyToLogOut(
	raw string, logout func(*Verified) rescind.Revocation,
) (verified *Verified, repeated *Finding, err error) {
	r := Inspection{AllowExpired: true}.options()
	r.toRevoke, r.checkStatus, r.foreignRefresh = true, true, true
	if verified, err = v.verify(raw, r); errors.Is(err, errStatusPending) {
		r.checkStatus = false
		verified, err = v.verify(raw, r)
	}
	if err != nil {
		return nil, nil, err
	}
	if v.config.Checker != nil && check(v.config.Checker, verified) == rescind.Revoked {
		if repeated, err = v.findRepeated(verified, logout(verified).Key); err != nil {
			return nil, nil, err
		}
	}
	if err := v.checkSigner(verified); err != nil {
		return nil, nil, err
	}
	return verified, repeated, nil
}

// findRepeated returns the unconfirmed record of key, if the revoked token t may submit it again.
func (v *Verifier) findRepeated(t *Verified, key rescind.Key) (*Finding, error) {
	covering := slices.DeleteFunc(v.lookUps(t), func(f Finding) bool { return !f.Covers })
	var repeated *Finding
	if i := slices.IndexFunc(covering, func(f Finding) bool { return f.key == key }); i >= 0 {
		repeated = &covering[i]
	}
	durable := func(f Finding) bool {
		// A logout stores these two before its main record, without waiting for other nodes.
		partOfRepeated := repeated != nil && (f.Name == Login || f.Name == StatusEntry)
		return !f.Unconfirmed && !partOfRepeated
	}
	switch {
	case len(covering) == 0 || slices.ContainsFunc(covering, durable):
		return nil, t.revokedError(v.config.Checker)
	case repeated != nil:
		return repeated, nil
	}
	other := covering[0]
	return nil, &UnconfirmedError{rescind.Revocation{
		Key: other.key, IssuedBefore: other.Record.IssuedBefore.Time(),
		// The stored expiry is rounded up and may exceed what Revoke takes. A merge keeps the later expiry.
		ExpiresAt: min(other.Record.ExpiresAt, rescind.MillisOf(t.at.Add(v.clusterLifetime()))).Time(),
	}}
}

// UnconfirmedError reports that a token can't log out because a different, unconfirmed revocation covers it. Its
// Status is 503. Pass Revocation to Revoke again; once that succeeds, the token is refused with ErrRevoked.
type UnconfirmedError struct{ Revocation rescind.Revocation }

func (*UnconfirmedError) Error() string { return "token refused by a revocation that is not confirmed" }

// Unwrap returns an error that blames the node rather than the token.
func (*UnconfirmedError) Unwrap() error { return problem.ErrNotConfirmed }

// Revocation returns the revocation to make when a caller submits this token to be revoked. For a refresh token,
// used or not, and for an expired access token, the result is [Verified.Session], because newer tokens may have
// replaced this one. For other tokens it is [Verified.This]. ok is false if the token expired so long ago that
// nothing is left to revoke.
func (v *Verified) Revocation() (r rescind.Revocation, ok bool) {
	r = v.This()
	expired := !r.ExpiresAt.Add(-v.refreshableFor).After(v.at)
	if v.Type == TypeRefresh || v.Type != TypeOneTime && expired {
		r = v.Session()
	}
	return r, v.canEnd(r)
}

// canEnd reports whether the token may still ask for r, which is This or Session. A token can revoke itself for as
// long as any verifier's leeway may accept it, and its session for the cluster's maximum token lifetime after it
// expires.
func (v *Verified) canEnd(r rescind.Revocation) bool {
	afterExpiry := rescind.MaxLeeway
	if r.Scope == rescind.ScopeSID && v.verifier != nil {
		afterExpiry = max(afterExpiry, v.verifier.clusterLifetime())
	}
	return v.lastExpiry().Add(afterExpiry).After(v.at)
}

// lastExpiry returns until when any node may accept the token, or the application may refresh it.
func (v *Verified) lastExpiry() time.Time {
	if v.lifetimeFrom == 0 {
		return v.Token.ExpiresAt.Add(v.refreshableFor).Time()
	}
	return v.lifetimeFrom.Add(v.verifier.clusterLifetime()).Time()
}

// Complete expands r into the revocations that together cover all tokens that r is meant to cover: a main
// revocation, whole, and others that must be stored before it. It is safe for concurrent use.
//
// A revocation of a subject or an issuer that has no IssuedBefore gets one that covers every
// token accepted here so far, also if the issuer's clock is ahead. If the issuer has AuthTime, as those of package
// issuer do, the revocation of a subject also ends its sessions by their login time, since their tokens may be
// dated later than their login. Any other r is returned as it is, except that an alias is replaced by
// the name of its issuer.
//
// Revoke each entry of before with rescind.AckLocal. Then revoke whole, even if an entry has failed. The
// logout has succeeded only if all of these calls have.
func (v *Verifier) Complete(r rescind.Revocation) (whole rescind.Revocation, before []rescind.Revocation) {
	r, t := v.resolveAlias(r)
	if t == nil || r.Withdraw || r.Scope != rescind.ScopeSub && r.Scope != rescind.ScopeIss {
		return r, nil
	}
	if now := v.config.Now(); r.IssuedBefore.IsZero() {
		if cutoff := v.cutoff(t, now); t.AuthTime || cutoff.After(now) {
			r.IssuedBefore = cutoff
		}
	}
	if t.AuthTime && r.Scope == rescind.ScopeSub {
		logins := r
		logins.Key = rescind.Key{Scope: rescind.ScopeJTI, Issuer: r.Issuer, ID: names.LoginsID(r.ID)}
		before = append(before, logins)
	}
	return r, before
}
