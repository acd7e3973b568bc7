package token

// This file finds the revocations by name that are known to end nothing. advice_warnings.go has the doubtful ones.

import (
	"cmp"
	"fmt"
	"strings"

	"rescind"
	"rescind/internal/base/misprint"
)

// CheckTarget returns an error if the trusted issuers show that r can end no token. The caller stores nothing then. A
// verifier without issuers, such as a standby's, cannot tell.
func (rep Reporter) CheckTarget(r rescind.Revocation) error {
	trust := rep.v.trust.Load()
	t := trust.names.find(r.Issuer)
	switch {
	case r.Scope != rescind.ScopeIss && misprint.HasToken(r.ID):
		return &rescind.InvalidError{Field: "id", Problem: fmt.Sprintf("is a whole JWT and not the value of its %s claim, "+
			"so nothing was stored; pass it as token instead", r.Scope)}
	case len(trust.issuers) == 0, trust.publishes(r.Issuer):
		return nil
	case t == nil && r.Withdraw && !trust.seemsMisspelt(r.Issuer): // An operator first removes a leaked issuer.
		return nil
	case t == nil:
		return &rescind.InvalidError{Field: "iss", Problem: fmt.Sprintf("is not trusted at this node, so nothing was "+
			"stored; the closest trusted issuer is %q; name that one, or ask a node that trusts yours",
			trust.closest(r.Issuer))}
	case t.EventsOnly && r.Scope != rescind.ScopeKID && r.Scope != rescind.ScopeIss:
		return &rescind.InvalidError{Field: "iss", Problem: "is trusted for security events only, so nothing was " +
			"stored; name the issuer of the access tokens"}
	case r.Scope == rescind.ScopeKID && t.ignoresKeyID() && !rep.v.config.OthersHaveKeys:
		return &rescind.InvalidError{Field: "scope", Problem: "kid cannot stop the holder of a shared secret or a PEM " +
			"key, who can write any kid, so nothing was stored; replace that key in the issuer's settings at every node"}
	}
	return nil
}

// seemsMisspelt reports whether name differs from a trusted issuer's only in letter case, or in what follows its end.
func (t *trust) seemsMisspelt(name string) bool {
	return differingBytes(strings.ToLower(name), strings.ToLower(t.closest(name))) == 0
}

// ignoresKeyID reports whether a token of t passes with any kid.
func (t *trusted) ignoresKeyID() bool {
	set := t.keys()
	return set != nil && set.IgnoresKID()
}

// CheckMatch returns an error if the tokens so far show that a record under key matches none. The caller stores the
// record first, because later tokens may differ.
func (rep Reporter) CheckMatch(key rescind.Key) error {
	if flaw := rep.Misprint(key); flaw != "" {
		return errNoMatch("it " + flaw)
	}

	switch t := rep.v.trust.Load().names.find(key.Issuer); {
	case t == nil:
	case key.Scope == rescind.ScopeSub && rep.v.usersLackSubjects(t):
		return errNoSuchClaim(cmp.Or(t.SubjectClaim, "sub"), "subject-claim to the claim that names the user")
	case key.Scope == rescind.ScopeSID && rep.v.usersLackSessions(t):
		return errNoSuchClaim(cmp.Or(t.SessionClaim, "sid"), "session-claim to the claim that names the session")
	}
	return nil
}

// Misprint returns the end of the sentence "the identifier ..." if key.ID looks like a wrongly formatted value. It
// returns "" if the tokens so far suggest that the identifier is a real one.
func (rep Reporter) Misprint(key rescind.Key) string {
	kind := misprint.KindOf(key.ID)
	if kind == misprint.None || key.Scope == rescind.ScopeIss {
		return ""
	}

	var known facts
	t := rep.v.trust.Load().names.find(key.Issuer)
	if t != nil {
		known = t.seen.facts.load()
	}
	if known&hadMisprint(key.Scope, kind) != 0 {
		return ""
	}

	// Real IDs can look like a pointer. An application makes all session IDs in one way, so any other session speaks
	// against such an ID. A user's name can be any text, so only users of another form do, such as numbers.
	isOddSession := key.Scope == rescind.ScopeSID && known.has(hadClaim(rescind.ScopeSID))
	isOddUser := key.Scope == rescind.ScopeSub && t != nil && t.hasOnlyOtherForms(known, key.ID)
	if misprint.MayBePointer(key.ID) && !isOddSession && !isOddUser {
		return ""
	}
	return kind.String()
}

// usersLackSubjects reports whether t has issued tokens to users, and a revocation of a user would miss them all.
func (v *Verifier) usersLackSubjects(t *trusted) bool {
	known, guard := t.seen.facts.load(), v.config.Guard
	hasSubjects := known.has(hadClaim(rescind.ScopeSub))
	if guard == nil {
		// A server meets the tokens of many programs, so only accepted ones count. Its own issuer names every user.
		return known.has(userHadNoSubject) && !hasSubjects && t.Keys == nil
	}

	switch {
	case !known.has(anyUser), t.SubjectClaim == "sub": // That setting says that users have sub.
		return false
	case !known.has(userHadSubject): // A machine's subject does not count.
		return true
	case guard.UserClaim != "": // The application has typed this claim, and may have misspelt it.
		return known.lacksUsers()
	}
	return known.lacksUsers() && !hasSubjects // A preset only guesses the claim, so sub is enough.
}

// usersLackSessions reports whether t has issued tokens to users, and a revocation of a session would miss them all.
func (v *Verifier) usersLackSessions(t *trusted) bool {
	known := t.seen.facts.load()
	if known.has(hadClaim(rescind.ScopeSID)) || t.SessionClaim == "sid" { // That setting says that users have sid.
		return false
	}
	if v.config.Guard != nil {
		return known.has(hadClaim(rescind.ScopeIss) | anyUser)
	}

	// A provider may give a service account a sub of its own, which IsOfMachine takes for a user. A server that has
	// seen only such tokens must still take a logout, so it needs to have seen a token without a client.
	return known.has(hadNoClient) && !known.has(refreshHadSession) && t.Keys == nil
}

func errNoMatch(cause string) error {
	return &rescind.InvalidError{Field: "id", Problem: "is stored, but matches no token, because " + cause}
}

func errNoSuchClaim(claim, cure string) error {
	return errNoMatch(fmt.Sprintf("no access token that this node has seen has the claim %s; add it to the tokens, or "+
		"set the issuer's %s", claim, cure))
}
