package token

// A revocation by name has an issuer, a scope and an ID, but no token, so a typing mistake can make it end nothing.
// This file returns an error where that is evident. advice_warnings.go warns where it is only possible.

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
	case t == nil && r.Withdraw && !trust.seemsMisspelt(r.Issuer):
		// After a leak, an operator may remove the issuer from the settings first, and withdraw it afterwards.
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

// seemsMisspelt reports whether name differs from a trusted issuer's name only in letter case, or in trailing slashes,
// spaces or line breaks.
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
		return errNoUserClaim(t)
	case key.Scope == rescind.ScopeSID && rep.v.usersLackSessions(t):
		return errNoMatch(lackOf(cmp.Or(t.SessionClaim, "sid"), "session-claim to the claim that names the session"))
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

	// A real ID, such as 0x1a2b3c4d5e, can look like a printed pointer. So such an ID counts as a misprint only if the
	// accepted tokens have had IDs of another form. For a session, any other ID is enough, because an application makes
	// all session IDs in one way. A user's name can be any text, so the users must all have had a fixed form, such as
	// numbers.
	isOddSession := key.Scope == rescind.ScopeSID && known.has(hadClaim(rescind.ScopeSID))
	isOddUser := key.Scope == rescind.ScopeSub && t != nil && t.hasOnlyOtherForms(known, key.ID)
	if misprint.MayBePointer(key.ID) && !isOddSession && !isOddUser {
		return ""
	}
	return kind.String()
}

// usersLackSubjects reports whether the issuer t has issued tokens to users, and a revocation of a user would miss them
// all. Tokens of machines need no user, so they are no reason for an error.
func (v *Verifier) usersLackSubjects(t *trusted) bool {
	known, guard := t.seen.facts.load(), v.config.Guard
	hasSubjects := known.has(hadClaim(rescind.ScopeSub))
	if guard == nil {
		// A server gets the tokens of many programs, so it relies only on accepted tokens. Its operator may log a machine
		// out by its subject, so a machine's subject counts too.
		isOwnIssuer := t.Keys != nil // An issuer in this process names the user in every user's token.
		return known.has(userHadNoSubject) && !hasSubjects && !isOwnIssuer
	}

	switch {
	case !known.has(anyUser), t.SubjectClaim == "sub": // With that setting, a token without sub is a machine's.
		return false
	case !known.has(userHadSubject): // No user's token has had a subject, although a machine's may have.
		return true
	case guard.UserClaim != "": // The application has named the claim, and may have misspelt it.
		return known.lacksUsers()
	}

	// Without UserClaim, the SubjectClaim may be a preset's guess, so tokens with only sub are no error.
	return known.lacksUsers() && !hasSubjects
}

// usersLackSessions reports whether t has issued tokens to users, and a revocation of a session would miss them all.
func (v *Verifier) usersLackSessions(t *trusted) bool {
	known := t.seen.facts.load()
	isSIDPromised := t.SessionClaim == "sid" // This explicit setting says that users' tokens have sid.
	if known.has(hadClaim(rescind.ScopeSID)) || isSIDPromised {
		return false
	}
	if v.config.Guard != nil {
		hasAcceptedAccessToken := known.has(hadClaim(rescind.ScopeIss))
		return hasAcceptedAccessToken && known.has(anyUser)
	}

	// A provider may give a service account its own sub, and IsOfMachine then takes that account for a user. A server
	// that has seen only such tokens must still take the logout of a session. Those tokens name a client, so the server
	// concludes that users lack sessions only from a token without a client.
	isOwnIssuer := t.Keys != nil
	return known.has(hadNoClient) && !known.has(refreshHadSession) && !isOwnIssuer
}

func errNoMatch(cause string) error {
	return &rescind.InvalidError{Field: "id", Problem: "is stored, but matches no token, because " + cause}
}

// errNoUserClaim says that the tokens of t lack the claim that names their user.
func errNoUserClaim(t *trusted) error {
	cause := lackOf(cmp.Or(t.SubjectClaim, "sub"), "subject-claim to the claim that names the user")
	if t.seen.facts.load().has(userHadSubject) { // Such tokens are looked up by sub, which may be the same ID.
		return &rescind.InvalidError{Field: "id", Problem: "is stored, but may match no token, because " + cause}
	}
	return errNoMatch(cause)
}

// lackOf says that tokens lack claim. cure completes the advice "set the issuer's ...".
func lackOf(claim, cure string) string {
	return fmt.Sprintf("no access token that this node has seen has the claim %s; add it to the tokens, or "+
		"set the issuer's %s", claim, cure)
}
