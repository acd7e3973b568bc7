package token

// This file adapts a revocation to its issuer's settings before it is stored: it resolves aliases, and adds the
// companion revocations that cover a token's other names.

import (
	"strings"

	"rescind"
)

// Resolve converts a revocation that comes from a person or an import into the form in which it must be stored. It
// replaces an issuer alias with the issuer's name. It treats r.ExpiresAt as a token's exp. If the issuer has a
// RefreshWindow, Resolve extends that time by the window, or for a jti by the maximum lifetime; see [Verified.This].
// The revocations that a Verified returns are already resolved. Resolve is safe for concurrent use.
func (pl Planner) Resolve(r rescind.Revocation) rescind.Revocation {
	r, t := pl.resolveAlias(r)
	if t == nil || t.RefreshWindow == 0 || r.ExpiresAt.IsZero() {
		return r
	}

	// No accepted token can be refreshed beyond the maximum lifetime, and no revocation can last longer.
	limit := pl.v.config.Now().Add(pl.v.clusterLifetime())
	if !r.ExpiresAt.Before(limit) {
		return r
	}

	extension := t.RefreshWindow
	if r.Scope == rescind.ScopeJTI {
		extension = pl.v.clusterLifetime()
	}
	r.ExpiresAt = r.ExpiresAt.Add(extension)
	if r.ExpiresAt.After(limit) {
		r.ExpiresAt = limit
	}
	return r
}

// Names returns key under each issuer name by which checks look it up. The first has the name of the issuer's entry,
// under which new revocations are stored. If the issuer is not trusted, the result is only key. Names is safe for
// concurrent use.
func (pl Planner) Names(key rescind.Key) (all []rescind.Key) {
	r, t := pl.resolveAlias(rescind.Revocation{Key: key})
	if t == nil {
		return []rescind.Key{key}
	}

	// A guard without an issuer name of its own may have adopted one from the list. Its callers still pass the default
	// name, t.own.Issuer. That name is not added, because another application may store its revocations under it.
	for _, issuer := range t.issuerNamesWith(unless(t.own.Issuer, key.Issuer)) {
		r.Issuer = issuer.name
		if r.Scope == rescind.ScopeIss && r.ID != "" { // In this scope, the ID repeats the issuer's name.
			r.ID = issuer.name
		}
		all = append(all, r.Key)
	}
	return all
}

// resolveAlias returns r under the name of its trusted issuer, and that issuer. If there is none, it returns r and nil.
func (pl Planner) resolveAlias(r rescind.Revocation) (rescind.Revocation, *trusted) {
	t := pl.v.trust.Load().names.find(r.Issuer)
	if t == nil || r.Issuer == "" {
		return r, nil
	}
	if r.Scope == rescind.ScopeIss && r.ID == r.Issuer {
		r.ID = t.Issuer
	}
	r.Issuer = t.Issuer
	return r, t
}

// Companions returns the revocations to store before r, which revokes this token or its session, subject or client.
// They have the times of r. They end the token's entry in a published status list, and the tokens of the same
// session, subject or client that lack the issuer's configured claim, as refresh tokens often do.
func (v *Verified) Companions(r rescind.Revocation) (before []rescind.Revocation) {
	if entry, ok := v.Published(r); ok {
		before = append(before, entry)
	}
	if v.names == nil || r.ID != v.Token.Value(r.Scope) {
		return before
	}
	// A record under the standard claim itself would be too wide: many applications give all users the same sub.
	if id := v.names.replaced.Value(r.Scope); id != "" && len(id) <= rescind.MaxIDLen {
		r.Issuer, r.ID = v.names.issuers[0].standIn, id
		before = append(before, r)
	}
	return before
}

// droppedPrefixClaim is the prefix claim of tymon/jwt-auth, which a token loses when that library refreshes it.
const droppedPrefixClaim = "prv"

// companions returns the revocations to store before r. t is the issuer of r, and r must have passed Resolve and have
// its cutoff. Unlike Verified.Companions, these revocations do not depend on a token.
func (pl Planner) companions(t *trusted, r rescind.Revocation) (before []rescind.Revocation) {
	// A holder's logout may later replace the cutoff of this jti; see datedCopy. That cannot happen to a derived ID, or
	// to the random jti of an issuer in this process.
	revokesJTIUpToCutoff := r.Scope == rescind.ScopeJTI && !r.IssuedBefore.IsZero()
	mayBeSharedJTI := t.Keys == nil && !strings.HasPrefix(r.ID, rescind.DerivedIDPrefix)
	if revokesJTIUpToCutoff && mayBeSharedJTI && r.Key.Validate() == nil {
		before = append(before, datedCopy(r))
	}

	// The user's refreshed tokens have lost the prefix, so their bare subject is revoked as a stand-in.
	prefix, bare, _ := strings.Cut(r.ID, ":")
	revokesPrefixedSubject := r.Scope == rescind.ScopeSub && prefix != "" && bare != ""
	if revokesPrefixedSubject && t.SubjectPrefixClaim == droppedPrefixClaim {
		r.Issuer, r.ID = t.issuerNames[0].standIn, bare
		before = append(before, r)
	}
	return before
}
