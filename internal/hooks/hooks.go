// Package hooks gives Rescind's own packages the parts of a token.Verifier that are not in its public API.
//
// Package token imports this package, which therefore cannot name the types of token. They are type parameters here,
// and callers of [Of] never spell them: Places is token.Places, and Verified is token.Verified.
package hooks

import (
	"net/http"
	"sync/atomic"

	"rescind/internal/rotation"
	"rescind/internal/sessiontoken"
)

// Verifier is what a token.Verifier shares with its guard, package sessions, the gRPC interceptors and the HTTP API.
// The fields are set before the verifier is shared.
type Verifier[Places, Verified any] struct {
	// Places apply to a route without the option TokenFrom. nil means token.Bearer alone.
	Places Places

	// WarnOfUnread logs a warning if r, which passes as anonymous, seems to carry a JWT. It sets warned, and logs
	// nothing once warned is set.
	WarnOfUnread func(r *http.Request, warned *atomic.Bool)

	// ClearDead deletes each cookie of r whose token can never pass again. It adds the Set-Cookie values to h, the
	// headers of the 401 response.
	ClearDead func(h http.Header, r *http.Request, places Places, optional bool)

	// WriteError answers a request that token.Middleware refuses, unless the route has an ErrorHandler. nil means
	// token.WriteError.
	WriteError func(w http.ResponseWriter, err error, realm string)

	// VerifyToRotate checks a token as a refresh route does, but accepts a retired one.
	VerifyToRotate func(raw string) (*Verified, *rotation.Token, error)

	Rotations rotation.Shared
	Sessions  sessiontoken.Shared
}

// Holder is embedded in token.Verifier. It adds no exported name to that type.
type Holder[P, V any] struct{ held Verifier[P, V] }

func (h *Holder[P, V]) hooks() *Verifier[P, V] { return &h.held }

// Of returns the hooks of a *token.Verifier.
func Of[P, V any](verifier interface{ hooks() *Verifier[P, V] }) *Verifier[P, V] {
	return verifier.hooks()
}
