package token

import (
	"fmt"

	"rescind"
	"rescind/internal/problem"
	"rescind/token/internal/strict"
)

// Why a token was refused, for errors.Is. [Status] maps them to HTTP. They are
// declared beside the table that says so, which all interfaces share.
var (
	ErrNoToken   = problem.ErrNoToken
	ErrRequest   = problem.ErrRequest
	ErrMalformed = problem.ErrMalformed
	ErrTooLarge  = problem.ErrTooLarge

	ErrAlgorithm  = problem.ErrAlgorithm
	ErrUnknownKey = problem.ErrUnknownKey
	ErrSignature  = problem.ErrSignature
	ErrDecryption = problem.ErrDecryption

	ErrClaims         = problem.ErrClaims
	ErrUnknownIssuer  = problem.ErrUnknownIssuer
	ErrAudience       = problem.ErrAudience
	ErrType           = problem.ErrType
	ErrExpired        = problem.ErrExpired
	ErrNotYetValid    = problem.ErrNotYetValid
	ErrIssuedInFuture = problem.ErrIssuedInFuture
	ErrLifetime       = problem.ErrLifetime
	ErrIssuer         = problem.ErrIssuer // good, and not of the issuer that the route requires
	ErrScope          = problem.ErrScope
	ErrHolder         = problem.ErrHolder        // bound to a key of its holder, which is not checked here
	ErrProof          = problem.ErrProof         // bound to a key, and not shown with a good proof of having it
	ErrRequiredClaim  = problem.ErrRequiredClaim // good, and without a claim that the route requires

	ErrRevoked = rescind.ErrRevoked

	// ErrSignedInElsewhere means that a later login has ended the token's session, because the issuer allows only
	// one. It matches ErrRevoked too.
	ErrSignedInElsewhere = problem.ErrSignedInElsewhere

	// ErrSuspended means that the token's subject is suspended, and the error then also matches ErrRevoked. It is
	// also what a status list of the issuer may say. ErrStatus means that such a list says nothing about the token.
	ErrSuspended = problem.ErrSuspended
	ErrStatus    = problem.ErrStatus

	ErrReused = problem.ErrReused

	// ErrStale: this node may be further behind than the policy allows.
	ErrStale = rescind.ErrStale

	// ErrNotReady: this node has not loaded its revocations, or not yet the
	// issuer's keys or status list. An error about keys is then ErrUnknownKey as
	// well, one about a list ErrStatus. It matches rescind.ErrNotReady, too.
	ErrNotReady = problem.ErrNotReady

	// ErrTarget: a session is not for the audience that a refresh asks for.
	ErrTarget = problem.ErrTarget

	// ErrOtherClient: a refresh token was issued to another client.
	ErrOtherClient = problem.ErrOtherClient

	// ErrTooSoon: a revocation of the subject reaches further ahead than an
	// issuer may date a token. Some clock is wrong, or about to be overtaken.
	ErrTooSoon = problem.ErrTooSoon

	// ErrSuperseded: a login began before its subject was logged out everywhere, or
	// changed the password.
	ErrSuperseded = problem.ErrSuperseded
)

// NonceError is an ErrProof that tells the client which nonce to put into its next proof. An
// ErrorHandler sends it in the header DPoP-Nonce.
type NonceError = problem.NonceError

// errKeysPending is what an unknown key means while the issuer's keys are being
// fetched: the token may well be good.
var errKeysPending = fmt.Errorf("%w: %w", ErrNotReady, ErrUnknownKey)

// errStatusPending is what it means that the issuer's status list is not at hand.
var errStatusPending = fmt.Errorf("%w: %w", ErrNotReady, ErrStatus)

// Error says which check refused a token. It never holds the token or the value
// of a claim, so it may be logged and shown to the client.
type Error struct {
	Check  string // what was checked: "size", "form", "header", "key", "signature", "claims", "time", "revocation" ...
	Reason string // printable ASCII without quotes, as RFC 6750 section 3 wants it
	Err    error  // one of the sentinels above
	Scope  string // with ErrScope: the scopes that are required, parted by blanks

	// Claim names the claim or header parameter at fault, unless Check implies it. Advice says what would be right,
	// or which setting accepts such tokens. Both may be empty. They are for logs; clients get only Reason.
	Claim, Advice string
}

func (e *Error) Error() string {
	text := "token refused: " + e.Check + ": " + e.Reason
	switch {
	case e.Advice == "":
		return text
	case e.Claim == "":
		return text + " (" + e.Advice + ")"
	}
	return text + " (" + e.Claim + ": " + e.Advice + ")"
}

// ProblemDetail returns the words for the token's holder: Reason and Scope.
func (e *Error) ProblemDetail() (reason, scope string) { return e.Reason, e.Scope }

// Unwrap returns the sentinel.
func (e *Error) Unwrap() error { return e.Err }

func refuse(err error, check, reason string) error {
	return &Error{Check: check, Reason: reason, Err: err}
}

func refuseClaim(err error, check, claim, reason, advice string) error {
	return &Error{Check: check, Reason: reason, Err: err, Claim: claim, Advice: advice}
}

// refuseValue refuses the value of a claim. called is the phrase for the claim in the Reason, which clients see.
func refuseValue(claim, called string, flaw *strict.Flaw) error {
	advice := "it must be " + flaw.Want
	if flaw.Tolerable {
		advice += "; set lenient-claims to accept it as it is"
	}
	return refuseClaim(ErrClaims, "claims", claim, called+" "+flaw.Problem, advice)
}
