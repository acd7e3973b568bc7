package problem

import (
	"errors"

	"rescind"
)

// Refusal reports which check rejected a token. It never contains the token or the value of a claim, so it is safe to
// log. Its text may name settings, so an end user gets only what DescribeToUser returns. Programs know it as
// token.Error.
type Refusal struct {
	Check  string // the failed check: "size", "form", "header", "key", "signature", "claims", "time", "revocation" ...
	Reason string // printable ASCII without quotes, as RFC 6750 section 3 requires
	Err    error  // a sentinel error
	Scope  string // for ErrScope, the required scopes, separated by spaces

	// Claim names the claim or header parameter at fault, unless Check implies it. Advice says what would be right,
	// or which setting accepts such tokens. Both may be empty. They are for logs.
	Claim, Advice string
}

// Also separates the parts of a Refusal's Advice if the token needs several changes.
const Also = "; also, "

func (e *Refusal) Error() string {
	text := "token refused: " + e.Check + ": " + e.Reason
	switch {
	case e.Advice == "":
		return text
	case e.Claim == "":
		return text + " (" + e.Advice + ")"
	}
	return text + " (" + e.Claim + ": " + e.Advice + ")"
}

// ProblemDetail returns the fields that may be shown to the token's holder: Reason and Scope.
func (e *Refusal) ProblemDetail() (reason, scope string) { return e.Reason, e.Scope }

// Unwrap returns the sentinel.
func (e *Refusal) Unwrap() error { return e.Err }

// RefreshForAccess is the Reason for a refresh token that is presented as an access token. The commands recognise it in
// a node's answer, whose problem type does not distinguish this case. Released nodes send this text, so it must not
// change.
const RefreshForAccess = "the token is a refresh token, not an access token"

// AccessForRefresh is the Reason for any other token at a refresh route.
const AccessForRefresh = "the token is not a refresh token"

// Refuse returns a [*Refusal].
func Refuse(err error, check, reason string) error {
	return &Refusal{Check: check, Reason: reason, Err: err}
}

// RefuseClaim returns a [*Refusal] that names the claim at fault, and says what would be right.
func RefuseClaim(err error, check, claim, reason, advice string) error {
	return &Refusal{Check: check, Reason: reason, Err: err, Claim: claim, Advice: advice}
}

// Explanation tells an operator briefly why a token was rejected. The text contains no part of the token.
func Explanation(err error) string {
	if e, ok := errors.AsType[*Refusal](err); ok {
		return e.Reason
	}
	return "the token is not acceptable"
}

// RefuseVerdict returns these very values, so that a check allocates nothing and can compare them with ==.
var (
	RefusedRevoked  = Refuse(rescind.ErrRevoked, "revocation", "the token has been revoked")
	RefusedPredated = Refuse(rescind.ErrPredated, "revocation", Predated.Detail)
	RefusedStale    = Refuse(rescind.ErrStale, "revocation",
		"this node is out of touch, and cannot tell whether the token is revoked; restore its connection to its database, "+
			"its stream, its parent or the other members")
)

// RefuseVerdict returns the refusal for a verdict, or nil for rescind.Valid. It fails closed: a verdict that a later
// version might add is refused.
func RefuseVerdict(verdict rescind.Verdict) error {
	switch verdict {
	case rescind.Valid:
		return nil
	case rescind.Revoked:
		return RefusedRevoked
	case rescind.Predated:
		return RefusedPredated
	case rescind.Stale:
		return RefusedStale
	default:
		return Refuse(ErrNotReady, "revocation",
			"this node is not ready: it is still loading its revocations, or its log names another cause")
	}
}

// RefuseUse returns the refusal for the error with which a node has declined to consume a token. It returns an error
// that it does not recognise unchanged.
func RefuseUse(err error) error {
	switch {
	case errors.Is(err, rescind.ErrConsumed):
		return Refuse(rescind.ErrConsumed, "use", "the token has been used before")
	case errors.Is(err, rescind.ErrNotConsumed):
		return Refuse(rescind.ErrNotConsumed,
			"use", "the store of one-time tokens is unavailable; this request did not consume the token")
	case errors.Is(err, rescind.ErrUndecided):
		return Refuse(rescind.ErrUndecided,
			"use", "whether this is the first use could not be decided in time; the token may have been consumed")
	case errors.Is(err, rescind.ErrStrictOff):
		return Refuse(rescind.ErrStrictOff, "use",
			"strict one-time tokens are not configured; use mode available, or set one-time.strict on the members")
	case errors.Is(err, rescind.ErrRevoked):
		return RefusedRevoked
	case errors.Is(err, rescind.ErrPredated):
		return RefusedPredated
	case errors.Is(err, rescind.ErrStale):
		return RefusedStale
	case errors.Is(err, rescind.ErrNotReady):
		return RefuseVerdict(rescind.Unknown)
	default:
		return err
	}
}
