package httpapi

import (
	"net/http"

	"rescind/internal/server/forwardauth"
)

// ForwardAuth returns the Authorizer behind /v1/check, for use with protocols other than HTTP. Call it for each
// request, because a change of settings replaces the Authorizer.
func (a *API) ForwardAuth() *forwardauth.Authorizer { return a.settings.Load().forward }

// GRPCLimitStats returns the live counters behind rescind_grpc_requests_refused_total. A server from
// extauthz.NewGRPCServer increments them.
func (a *API) GRPCLimitStats() *forwardauth.LimitStats { return &a.metrics.GRPCRefused }

// check answers a proxy that asks before it forwards a request.
func (a *API) check(w http.ResponseWriter, r *http.Request) { a.ForwardAuth().ServeHTTP(w, r) }
