package token

import (
	"fmt"
	"net/http"

	"rescind"
	"rescind/internal/base/problem"
)

// These errors report why a token was rejected. Test for them with errors.Is. [Status] maps them to HTTP status
// codes.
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
	ErrIssuer         = problem.ErrIssuer // the token is valid, but the route requires another issuer
	ErrScope          = problem.ErrScope
	ErrHolder         = problem.ErrHolder        // the token is bound to a key, and bindings are not checked here
	ErrProof          = problem.ErrProof         // the token is bound to a key, and the proof is missing or invalid
	ErrRequiredClaim  = problem.ErrRequiredClaim // the token is valid, but lacks a claim that the route requires

	ErrRevoked = rescind.ErrRevoked

	// ErrPredated means that the token is older than the revocation list, so the user must log in again; see
	// rescind.Predated. It does not match ErrRevoked, because no record ends the token.
	ErrPredated = rescind.ErrPredated

	// ErrSignedInElsewhere means that a later login has ended the token's session, because the issuer allows only
	// one. It matches ErrRevoked too.
	ErrSignedInElsewhere = problem.ErrSignedInElsewhere

	// ErrSuspended means that the token's subject is suspended, in which case the error also matches ErrRevoked, or
	// that the issuer's status list marks the token as suspended. ErrStatus means that the status list has no
	// usable status for the token. ErrReused means that a refresh token was used a second time.
	ErrSuspended = problem.ErrSuspended
	ErrStatus    = problem.ErrStatus

	ErrReused = problem.ErrReused

	// ErrStale means that this node may lag further behind than the policy allows.
	ErrStale = rescind.ErrStale

	// ErrNotReady means that this node has not loaded its revocations, the issuer's keys or the issuer's status
	// list yet. If keys are missing, the error also matches ErrUnknownKey; if a list is missing, ErrStatus.
	// ErrNotReady also matches rescind.ErrNotReady.
	ErrNotReady = problem.ErrNotReady

	// ErrTarget means that a refresh asked for an audience that the session does not have.
	ErrTarget = problem.ErrTarget

	// ErrOtherClient means that a refresh token was issued to another client.
	ErrOtherClient = problem.ErrOtherClient

	// ErrTooSoon means that a revocation of the subject extends further into the future than an issuer may date a
	// new token. Either a clock is wrong, or a retry will succeed shortly.
	ErrTooSoon = problem.ErrTooSoon

	// ErrSuperseded means that a login began before its subject logged out everywhere or changed the password.
	ErrSuperseded = problem.ErrSuperseded
)

// NonceError is an ErrProof that carries the nonce for the client's next DPoP proof. A custom [ErrorHandler] must
// send that nonce in the DPoP-Nonce header.
type NonceError = problem.NonceError

// These are the refusals for a Checker's verdicts.
var (
	errRevoked  = problem.RefusedRevoked
	errPredated = problem.RefusedPredated
	errStale    = problem.RefusedStale
)

// These errors mean that the node is fresh enough for its own policy, or the check accepts a stale node, but the node
// may lag by more than Freshness.MaxStaleness.
var (
	errStaleForRoute = refuse(ErrStale, "revocation",
		"this node may lag by more than the route's MaxStaleness; relax that limit, or repair the node's connections")
	errStaleForRequest = refuse(ErrStale, "revocation", "this node may lag by more than the request allows")
)

// errKeysPending is the error for an unknown key while the issuer's keys are being fetched. The token may be valid.
var errKeysPending = fmt.Errorf("%w: %w", ErrNotReady, ErrUnknownKey)

// errKeysUnreachable is errKeysPending for an issuer whose latest fetch failed.
var errKeysUnreachable = fmt.Errorf("%w", errKeysPending)

// Error reports which check rejected a token. It never contains the token or the value of a claim, so it is safe to
// log. Do not show its text to a client, because the text advises the developer, and may name your settings. The same
// holds for every other error of this package and of a guard. [WriteError], [Challenge] and [Reason] give the wording
// for clients. The fields are:
//   - Check, the failed check: "size", "form", "header", "key", "signature", "claims", "time", "revocation" ...;
//   - Reason, in printable ASCII without quotes, as RFC 6750 section 3 requires;
//   - Err, one of this package's sentinel errors, which Unwrap returns;
//   - Scope, which for ErrScope holds the required scopes, separated by spaces;
//   - Claim, the claim or header parameter at fault, and Advice, which says what would be right. Both may be empty.
type Error = problem.Refusal

func refuse(err error, check, reason string) error { return problem.Refuse(err, check, reason) }

func refuseClaim(err error, check, claim, reason, advice string) error {
	return problem.RefuseClaim(err, check, claim, reason, advice)
}

// Status returns the HTTP status code for an error from this package or from a node:
//   - 200 for nil;
//   - 202 for rescind.ErrUnconfirmed, because the revocation is in effect;
//   - 400 for a malformed request;
//   - 401 for an invalid, revoked or predated token;
//   - 403 for a valid token that does not meet the route's requirements;
//   - 409 for a one-time token that was already used;
//   - 503 if this node cannot decide, or cannot store a revocation;
//   - 500 for an unrecognised error.
func Status(err error) int { return problem.Of(err).Status }

// Challenge returns the value of the WWW-Authenticate header for err (RFC 6750 section 3), or "" if the status
// needs none. It omits an empty realm, and strips quotes, backslashes and anything but printable ASCII from the
// realm.
func Challenge(err error, realm string) string { return problem.Challenge(problem.ForUser(err), realm) }

// WriteError writes the response for err, which must not be nil: its [Status], its [Challenge], a problem+json
// body, and Retry-After if a retry may succeed. The response is for an end user: it says what has happened, and names
// no setting and no server. So log err too, because its text says how to fix the problem.
func WriteError(w http.ResponseWriter, err error, realm string) { problem.WriteToUser(w, err, realm) }

// Reason returns a short explanation of why a token was rejected. Like [WriteError], it suits an end user. The text
// contains no part of the token.
func Reason(err error) string {
	if detail, withheld := problem.DescribeToUser(err); withheld {
		return detail
	}
	return problem.Explanation(err)
}
