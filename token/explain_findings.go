package token

// This file looks a token up under each of its names, and describes the records that it finds. Explanations show these
// findings, and logouts use them to learn why a token is revoked.

import (
	"slices"
	"strings"
	"time"

	"rescind"
	"rescind/internal/protocol/nodeapi"
)

// Finding is a rescind.Finding with the claim's value.
type Finding struct {
	rescind.Finding

	// Name is the claim that was looked up, or one of the additional lookups, such as "client_session", "login" or
	// "status_list".
	Name  string
	Value string // the claim's value; "" if the token lacks it or the value is internal to Rescind

	// sameSecond reports that the token's iat is in whole seconds and falls in the same second as the revocation's
	// cutoff. The token may really be newer than the revocation; see TrustedIssuer.IssuedAtPrecision.
	sameSecond bool

	// SuspendedUntil is when the subject's suspension ends, if that suspension refuses the token. Otherwise it is zero.
	SuspendedUntil time.Time

	key rescind.Key // what was looked up

	undated   bool // the token has no time of issue
	backdated bool // the token would be newer than the revocation if its issuer had backdated it
}

// These are the possible outcomes of looking up one claim.
const (
	Absent      FindingOutcome = "absent"      // the token lacks the claim
	NotRevoked  FindingOutcome = "not-revoked" // the node has no record for the value
	IssuedLater FindingOutcome = "newer"       // a record exists, but covers only tokens that were issued earlier
	CoveredBy   FindingOutcome = "revoked"     // a record covers the token
)

// FindingOutcome summarises the lookup of one claim.
type FindingOutcome string

// Outcome summarises the finding in one word.
func (f Finding) Outcome() FindingOutcome {
	switch {
	case f.Digest == rescind.Digest{}:
		return Absent
	case !f.Held:
		return NotRevoked
	case !f.Covers:
		return IssuedLater
	default:
		return CoveredBy
	}
}

// Why describes the finding in a human-readable sentence.
func (f Finding) Why() string {
	switch f.Outcome() {
	case Absent:
		return "the token has no such claim"
	case NotRevoked:
		return "this node knows of no revocation of this value"
	case IssuedLater:
		return "tokens that were issued earlier are revoked; this one was issued later"
	}
	switch _, used := f.Record.Use(); {
	case !f.SuspendedUntil.IsZero():
		return "the subject is suspended until " + f.SuspendedUntil.Format(time.RFC3339) + ", unless it is reinstated"
	case used:
		return "this one-time token has been consumed"
	case f.Record.IssuedBefore.Time().IsZero():
		return "this value is revoked, regardless of when the token was issued"
	case f.undated:
		return "the token has no iat, so it counts as issued before the revocation; " +
			"have the issuer add iat, or set issued-at-claim or access-lifetime"
	case f.backdated:
		return "the token's iat is before the revocation's cutoff; if the token comes from a " +
			"later login, its issuer backdates iat, as Entra does by five minutes: set issued-at-offset"
	case f.sameSecond:
		return "the token's iat is in whole seconds, and the token and the revocation have the " +
			"same second: have the issuer write iat with milliseconds, or set issued-at-precision"
	default:
		return "the token was issued at or before the revocation's cutoff"
	}
}

// findingClientSession is the Finding.Name of the additional lookup for a token from Issuer.Login with OnePerClient.
// That lookup covers all sessions of the token's subject at its client.
const findingClientSession = "client_session"

// findingLogin is the Finding.Name of the additional lookups that compare a revocation with the session's login time
// (auth_time), as for a session that Issuer.LogoutOthers kept.
const findingLogin = "login"

// findingStatusEntry is the Finding.Name of the additional lookup for a token that refers to one of
// TrustedIssuer.PublishedLists.
const findingStatusEntry = "status_list"

// findings returns the result of each revocation lookup for t, with the details that Finding.Why needs.
func (rep Reporter) findings(t *Verified) []Finding {
	found := rep.v.lookUps(t)
	issued := t.Token.IssuedAt
	isInWholeSeconds := issued%1000 == 0

	// A backdated token looks about usualBackdating old when it is new, so a younger token cannot be backdated. This
	// module's own issuers never backdate, and IssuedAtOffset already corrects the date.
	realIssueIfBackdated := issued.Add(usualBackdating)
	issuerMayBackdate := t.issuer.IssuedAtOffset == 0 && t.issuer.Keys == nil
	isOldEnough := realIssueIfBackdated <= rep.v.latestIssue(rescind.MillisOf(t.at), &verifyOptions{})
	mayBeBackdated := issuerMayBackdate && isOldEnough

	for i := range found {
		f := &found[i]
		cutoff := f.Record.IssuedBefore
		f.sameSecond = f.Covers && isInWholeSeconds && cutoff/1000 == issued/1000
		f.undated = f.Covers && issued == 0
		f.backdated = f.Covers && mayBeBackdated && cutoff <= realIssueIfBackdated.Add(time.Second)

		// A suspension also refuses a token that is dated after the suspension's end.
		f.SuspendedUntil = f.suspendedUntil(&rep.v.node)
		f.Covers = f.Covers || !f.SuspendedUntil.IsZero()
	}
	return found
}

// usualBackdating is how far Microsoft Entra ID dates its tokens back.
const usualBackdating = 5 * time.Minute

// lookUps asks the Checker about every name under which t can be revoked, and returns a Finding for each. It returns
// nil if the Checker is not one of Rescind's own nodes, because only those can show their records.
func (v *Verifier) lookUps(t *Verified) []Finding {
	explainer := &v.node
	if !explainer.Has(nodeapi.IsOwn) {
		return nil
	}
	var findings []Finding
	lookUp := func(n name) { findings = append(findings, n.lookUp(explainer)...) }
	t.expand(v.config.Checker, name{Token: t.Token}, lookUp)
	for name := range t.heldNames {
		t.expand(v.config.Checker, name, lookUp)
	}
	if revokedKey, ended := t.endedAsOther(v.config.Checker); ended { // by "log out all other sessions"
		lookUp(name{Token: revokedKey, label: findingLogin, derived: true})
	}

	// A token without a session is also looked up under the session that may have succeeded it; see names_successor.go.
	// Few tokens have such a successor, so that finding is listed only if it has a record.
	return slices.DeleteFunc(findings, func(f Finding) bool {
		isOfSuccessor := t.Token.Session == "" && f.Scope == rescind.ScopeSID && f.key.ID != ""
		return isOfSuccessor && !f.Held
	})
}

// lookUp returns the findings that an explanation lists for n, which is one of the names of a token.
func (n name) lookUp(explainer nodeapi.Explainer) (findings []Finding) {
	for _, f := range explainer.Explain(n.Token) {
		if n.lists(f.Scope) {
			found := Finding{Finding: f, key: keyOf(n.Token, f)}
			found.Name, found.Value = n.describe(f.Scope)
			findings = append(findings, found)
		}
	}
	return findings
}

// isCurrent reports whether n holds the token's claims as the present settings define them. Every other name has a
// label: "alias" for the same claims under an alias of the issuer, for example.
func (n name) isCurrent() bool { return n.label == "" }

// lists reports whether an explanation shows the lookup of one claim of n. For the token's current name, it shows every
// claim, even an absent one. For another name, such as an alias, it shows only the claims that this name adds.
func (n name) lists(scope rescind.Scope) bool {
	switch {
	case scope == rescind.ScopeJTI && (n.ID == "" || n.IssuedAt > rescind.Narrowed):
		// Either n has no jti, or a holder's logout has narrowed the jti, which other users may share. Derived names then
		// have the findings for it: the token's content, and its jti together with a cutoff or its user.
		return false
	case n.isCurrent():
		return true
	case n.Value(scope) == "":
		return false
	case scope == rescind.ScopeIss:
		// All names under one issuer name share its iss, so only the one with the token's own jti lists it.
		return n.ID != "" && !n.derived
	}
	return true
}

// describe returns the Name and Value of the finding for one claim of n. It hides the IDs that Rescind has derived.
func (n name) describe(scope rescind.Scope) (claim, value string) {
	value = n.Value(scope)
	if strings.HasPrefix(value, rescind.DerivedIDPrefix) {
		value = "" // the verifier derived this ID; the token has no jti
	}

	switch {
	case n.isCurrent():
		return scope.String(), value
	case n.derived:
		return n.label, ""
	}
	return scope.String() + " (" + n.label + ")", value
}

func keyOf(t rescind.Token, f rescind.Finding) rescind.Key {
	return rescind.Key{Scope: f.Scope, Issuer: t.Issuer, ID: t.Value(f.Scope)}
}
