package token

import (
	"net/http"

	"rescind/internal/base/problem"
)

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
func Challenge(err error, realm string) string { return problem.Challenge(err, realm) }

// WriteError writes the response for err, which must not be nil: its [Status], its [Challenge], a problem+json
// body, and Retry-After if a retry may succeed. The body includes the error's own description only for an [*Error]
// or a *rescind.InvalidError.
func WriteError(w http.ResponseWriter, err error, realm string) { problem.Write(w, err, realm) }

// Reason returns a short explanation of why a token was rejected. The text contains no part of the token.
func Reason(err error) string { return problem.Explanation(err) }
