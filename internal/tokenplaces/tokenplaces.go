// Package tokenplaces lets the guard, the gRPC interceptors and forward auth share how a token.Verifier treats the
// places of a request's tokens.
package tokenplaces

import (
	"net/http"
	"sync/atomic"
)

// Defaults says how a verifier's requests are read. The fields are set before the verifier is shared.
type Defaults struct {
	// Places holds the token.Places that apply without the option TokenFrom. nil means token.Bearer alone.
	Places any

	// WarnOfUnread logs a warning if r, which passes as anonymous, seems to carry a JWT. It sets warned, and logs
	// nothing once warned is set.
	WarnOfUnread func(r *http.Request, warned *atomic.Bool)

	// ClearDead deletes each cookie of r whose token can never pass again. It adds the Set-Cookie values to h, the
	// headers of the 401 response. places must be a token.Places.
	ClearDead func(h http.Header, r *http.Request, places any, optional bool)

	// WriteError answers a request that token.Middleware refuses, unless the route has an ErrorHandler. nil means
	// token.WriteError.
	WriteError func(w http.ResponseWriter, err error, realm string)
}

// Holder is embedded in token.Verifier. It adds no exported name to that type.
type Holder struct{ held Defaults }

func (h *Holder) defaults() *Defaults { return &h.held }

// Of returns the Defaults of a *token.Verifier.
func Of(verifier interface{ defaults() *Defaults }) *Defaults { return verifier.defaults() }
