package token

import (
	"errors"
	"slices"

	"rescind"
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

// steps lists the checks in the order in which Verify runs them: those of authenticate, and then those of accept.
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

	// A second, lenient check yields the claims of a token that is authentic but refused.
	lenient := Inspection{AllowExpired: true, WithoutExp: rescind.MaxLifetimeLimit, Types: otherTypes, AnyAudience: true}
	verified, err := rep.v.verify(raw, verifyOptions{purpose: forInspection, relaxed: lenient})
	if err == nil {
		e.Verified, e.Findings = verified, rep.findings(verified)
	}
	if e.Err == nil && slices.ContainsFunc(e.Findings, func(f Finding) bool { return f.Covers }) {
		_, e.Err = rep.v.verify(raw, options) // The token was revoked between the first check and the lookups.
	}
	e.Steps = rep.stepsOf(raw, e.Err)
	if refusal, ok := errors.AsType[*Error](e.Err); ok {
		e.Diagnosis = rep.diagnose(raw, refusal, e.Findings)
	}
	return e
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
		s.Outcome = outcome
		if s.Check == failed {
			s.Outcome = Failed
			outcome = stepNotReached
		}
		if s.Outcome == Failed && errors.Is(err, ErrPredated) { // No revocation covers the token.
			s.Asks = "Is it newer than the revocation list?"
		}
		out = append(out, s)
	}
	return out
}
