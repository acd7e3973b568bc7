package token

import (
	"rescind"
	"rescind/token/internal/names"
)

// Complete returns r so that it ends all that it names, and what is to be revoked before it.
// Safe for concurrent use.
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
