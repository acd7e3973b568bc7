package token

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"rescind"
	"rescind/internal/base/misprint"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/recordfmt"
)

// Explanation describes why Verify accepts or rejects a token. It contains claims of the token, but not the token
// itself.
type Explanation struct {
	Err   error  // the error from Verify; nil if the token is currently valid
	Steps []Step // the checks, in the order in which Verify runs them

	// Diagnosis is the zero value unless Err is set.
	Diagnosis Diagnosis

	// Verified is nil unless the signature is valid, because the claims cannot be trusted otherwise.
	Verified *Verified

	// Findings has the result of each revocation lookup, even for an expired token. It is nil if Verified is nil or
	// the Checker lacks a node's method Explain.
	Findings []Finding
}

// Finding is a rescind.Finding with the claim's value.
type Finding struct {
	rescind.Finding

	// Name is the claim, or "client_session", "login" or "status_list".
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

// Step is one check of a token.
type Step struct {
	Check   string // as in Error.Check
	Asks    string // the question that the check answers, in plain words
	Outcome Outcome
}

// Outcome is the result of a Step.
type Outcome string

const (
	stepPassed     Outcome = "passed"
	Failed         Outcome = "failed"
	stepNotReached Outcome = "not reached" // an earlier step refused the token
)

// steps are in the order of authenticate and accept.
var steps = []Step{
	{Check: "size", Asks: "Is it short enough?"},
	{Check: "form", Asks: "Is it a JWT: three parts in base64url?"},
	{Check: "encryption", Asks: "Can it be decrypted here?"},
	{Check: "header", Asks: "Can its header be read, and is its algorithm known?"},
	{Check: "claims", Asks: "Can its claims be read, and do they have the right types?"},
	{Check: "issuer", Asks: "Is its issuer (iss) trusted here?"},
	{Check: "algorithm", Asks: "May this issuer use its algorithm (alg)?"},
	{Check: "key", Asks: "Is the key that signed it (kid) known?"},
	{Check: "signature", Asks: "Is its signature valid?"},
	{Check: "type", Asks: "Is it an access token (typ)?"},
	{Check: "audience", Asks: "Is it meant for this audience (aud)?"},
	{Check: "time", Asks: "Is it valid now (exp, nbf, iat), and not for too long?"},
	{Check: "holder", Asks: "If it is bound to a key of its holder (cnf), is that checked here?"},
	{Check: "revocation", Asks: "Is it free of revocations and suspensions?"},
	{Check: "status", Asks: "Does the status list that it refers to call it valid?"},
}

// Explain verifies raw as Verify does, and reports each step. It is meant for diagnosis rather than for the request
// path: it allocates, and may wait for writers of the revocation set.
func (rep Reporter) Explain(raw string) Explanation { return rep.explain(raw, forRequest) }

// Explain is [Reporter.Explain] for a refresh route.
func (r RefreshVerifier) Explain(raw string) Explanation {
	e := r.verifier.Report().explain(raw, forRefresh)
	if i := slices.IndexFunc(e.Steps, func(s Step) bool { return s.Check == "type" }); i >= 0 {
		e.Steps[i].Asks = "Is it a refresh token?"
	}
	return e
}

func (rep Reporter) explain(raw string, p purpose) Explanation {
	if noKey := rep.v.config.NoKey; noKey != nil {
		return Explanation{
			Err:       noKey,
			Steps:     []Step{{Check: noKey.Check, Asks: "Is there a key to verify it with?", Outcome: Failed}},
			Diagnosis: Diagnosis{Advice: noKey.Advice},
		}
	}

	var e Explanation
	options := verifyOptions{purpose: p, binding: bindingNext}
	_, e.Err = rep.v.verify(raw, options)
	lenient := Inspection{AllowExpired: true, WithoutExp: rescind.MaxLifetimeLimit, Types: otherTypes, AnyAudience: true}
	verified, err := rep.v.verify(raw, verifyOptions{purpose: forInspection, relaxed: lenient})
	if err == nil {
		e.Verified, e.Findings = verified, rep.findings(verified)
	}
	if e.Err == nil && slices.ContainsFunc(e.Findings, func(f Finding) bool { return f.Covers }) {
		_, e.Err = rep.v.verify(raw, options) // it was revoked in between
	}
	e.Steps = rep.stepsOf(raw, e.Err)
	if refusal, ok := errors.AsType[*Error](e.Err); ok {
		e.Diagnosis = rep.diagnose(raw, refusal, e.Findings)
	}
	return e
}

func (rep Reporter) findings(t *Verified) []Finding {
	found := rep.v.lookUps(t)
	// A backdated token looks about usualBackdating old when it is new, so a younger token cannot be backdated.
	ifBackdated := t.Token.IssuedAt.Add(usualBackdating)
	mayBeBackdated := t.issuer.IssuedAtOffset == 0 && t.issuer.Keys == nil &&
		ifBackdated <= rep.v.latestIssue(rescind.MillisOf(t.at), &verifyOptions{})
	for i := range found {
		f := &found[i]
		f.sameSecond = f.Covers && t.Token.IssuedAt%1000 == 0 && f.Record.IssuedBefore/1000 == t.Token.IssuedAt/1000
		f.undated = f.Covers && t.Token.IssuedAt == 0
		f.backdated = f.Covers && mayBeBackdated && f.Record.IssuedBefore <= ifBackdated.Add(time.Second)
		f.SuspendedUntil = f.suspendedUntil(&rep.v.node)
		f.Covers = f.Covers || !f.SuspendedUntil.IsZero() // also if the token is dated after the suspension's end
	}
	return found
}

// usualBackdating is how far Microsoft Entra ID dates its tokens back.
const usualBackdating = 5 * time.Minute

// lookUps asks the Checker about every name under which t can be revoked.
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
	if half, ended := t.endedAsOther(v.config.Checker); ended {
		findings = append(findings, name{half, findingLogin, true}.lookUp(explainer)...)
	}

	// Few tokens without a session have a successor, so that name is listed only if it has a record.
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

// lists reports whether an explanation has a finding for one claim of n. The current name lists every claim, even an
// absent one. Another name lists only what it adds.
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

// stepsOf marks the steps of a token for which Verify returned err.
func (rep Reporter) stepsOf(raw string, err error) []Step {
	failed := ""
	if refusal, ok := errors.AsType[*Error](err); ok {
		failed = refusal.Check
	}
	outcome := stepPassed
	var out []Step
	for _, s := range steps {
		if s.Check == "encryption" && !rep.v.looksEncrypted(rep.v.trust.Load(), raw) {
			continue
		}
		if s.Outcome = outcome; s.Check == failed {
			s.Outcome, outcome = Failed, stepNotReached
		}
		if s.Outcome == Failed && errors.Is(err, ErrPredated) { // No revocation covers the token.
			s.Asks = "Is it newer than the revocation list?"
		}
		out = append(out, s)
	}
	return out
}

// SubjectStatus describes what a node holds against one user. It omits the revocations of single tokens and sessions,
// which a node cannot list.
type SubjectStatus struct {
	Issuer, Subject string // Issuer is the name of the issuer's entry

	// SuspendedUntil is when the user's suspension ends. It is zero if the user is not suspended.
	SuspendedUntil time.Time

	// Logout is the record with the latest cutoff that refuses the user's tokens, other than a suspension in effect.
	// Its scope is sub, or iss if all users were logged out. It is nil if there is none.
	Logout *Finding
}

// earliestCutoff is the earliest IssuedBefore that rescind.Revocation.Times accepts: one second after the Unix epoch.
// A record with an earlier cutoff does not come from a logout.
const earliestCutoff = rescind.Millis(time.Second / time.Millisecond)

// ExplainSubject looks a user up under each name by which checks would. The error matches ErrNotReady or ErrStale if
// a check could not decide either. It does no I/O.
func (rep Reporter) ExplainSubject(issuer, subject string) (SubjectStatus, error) {
	if misprint.HasToken(subject) {
		return SubjectStatus{}, &rescind.InvalidError{
			Field: "id", Problem: "is a token and not the ID of a user; check it as a token instead",
		}
	}
	key := rescind.Key{Scope: rescind.ScopeSub, Issuer: issuer, ID: subject}
	if err := key.Validate(); err != nil {
		return SubjectStatus{}, err
	}
	explainer := &rep.v.node
	if !explainer.Has(nodeapi.IsOwn) {
		return SubjectStatus{}, errors.New("token: the Checker lacks the method Explain")
	}
	keys := []rescind.Key{key}
	if t := rep.v.trust.Load().names.find(issuer); t != nil {
		keys = rep.v.keysOfUser(t, issuer, subject)
	}
	// The verdict comes first, so that the records below are read from a list that has been loaded.
	now := rescind.MillisOf(rep.v.config.Now())
	verdict := rep.v.config.Checker.Check(rescind.Token{IssuedAt: now, ExpiresAt: now})
	if verdict == rescind.Unknown || verdict == rescind.Stale {
		return SubjectStatus{}, VerdictError(verdict)
	}
	s := SubjectStatus{Issuer: keys[0].Issuer, Subject: subject}
	for _, key := range keys {
		until, suspended := rep.v.node.SuspendedUntil(key.Issuer, key.ID)
		if until.After(s.SuspendedUntil) {
			s.SuspendedUntil = until
		}
		for _, f := range explainer.Explain(rescind.Token{Issuer: key.Issuer, Subject: key.ID}) {
			isLogout := f.Held && f.Record.IssuedBefore >= earliestCutoff && (f.Scope != rescind.ScopeSub || !suspended)
			if isLogout && (s.Logout == nil || f.Record.IssuedBefore > s.Logout.Record.IssuedBefore) {
				s.Logout = &Finding{Finding: f, Name: f.Scope.String()}
			}
		}
	}
	return s, nil
}

// keysOfUser returns the names under which a check looks up a token of user, as far as they are known without that
// token. iss is a name of t. The first key has the name of t's entry.
func (v *Verifier) keysOfUser(t *trusted, iss, user string) (keys []rescind.Key) {
	issuers := t.issuerNamesWith(iss)
	if iss == t.Issuer { // The caller means the whole entry, whichever iss a token has.
		issuers = slices.Concat(issuers, t.coveredNames.added())
	}

	bare := t.withoutPrefix(user)
	subjects := []string{user, bare}
	hasStandIn := t.SubjectPrefixClaim != "" && bare == user
	if link, found := v.recent.link(t, user); found {
		hasStandIn = hasStandIn || link.onlySub
		if link.sub != "" {
			subjects = append(subjects, link.sub, t.withoutPrefix(link.sub))
		}
	}
	subjects = slices.Compact(subjects)

	for _, issuer := range issuers {
		for _, subject := range subjects {
			keys = append(keys, rescind.Key{Scope: rescind.ScopeSub, Issuer: issuer.name, ID: subject})
		}
		if hasStandIn {
			keys = append(keys, rescind.Key{Scope: rescind.ScopeSub, Issuer: issuer.standIn, ID: user})
		}
	}
	return keys
}

// Why describes s in sentences.
func (s SubjectStatus) Why() string {
	text := "The user is not suspended"
	if !s.SuspendedUntil.IsZero() {
		text = "The user is suspended until " + s.SuspendedUntil.UTC().Format(time.RFC3339) + ", unless reinstated"
	}
	switch {
	case s.Logout == nil && s.SuspendedUntil.IsZero():
		return text + ", and no logout on all devices is in effect."
	case s.Logout == nil:
		return text + "."
	case s.Logout.Record.IssuedBefore == rescind.Ever:
		return fmt.Sprintf("%s. All tokens of this %s are rejected until %s, including new ones.",
			text, cmp.Or(map[rescind.Scope]string{rescind.ScopeIss: "issuer"}[s.Logout.Scope], "user"),
			formatTime(s.Logout.Record.ExpiresAt))
	case s.Logout.Scope == rescind.ScopeIss:
		text += ". All users of the issuer were logged out"
	case recordfmt.IncludesDecision(s.Logout.Record, rescind.MillisOf(time.Now())):
		// The cutoff is the end of that suspension, or a later logout.
		return text + ". An earlier suspension has ended. Tokens issued up to " +
			formatTime(s.Logout.Record.IssuedBefore) + " are rejected."
	default:
		text += ". The user was logged out everywhere"
	}
	return text + ": tokens issued up to " + formatTime(s.Logout.Record.IssuedBefore) + " are rejected."
}

// withoutPrefix returns subject without the value of the issuer's SubjectPrefixClaim.
func (t *trusted) withoutPrefix(subject string) string {
	if _, bare, _ := strings.Cut(subject, ":"); t.SubjectPrefixClaim != "" && bare != "" {
		return bare
	}
	return subject
}
