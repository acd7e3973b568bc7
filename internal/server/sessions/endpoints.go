package sessions

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"

	"rescind"
	"rescind/internal/server/forwardauth"
	"rescind/internal/server/oauth"
	"rescind/internal/server/revoke"
	"rescind/token"
	"rescind/token/issuer"
)

// Node is the part of a node that these endpoints need. *cluster.Node implements it.
type Node interface {
	// Consume marks a one-time token as used. See cluster.Node.Consume.
	Consume(context.Context, rescind.Token, rescind.Mode) error

	token.Checker
	token.Revoker
	token.Watcher
}

// Endpoints holds the handlers for one version of the settings. Its exported fields must not change once it
// is in use.
type Endpoints struct {
	*revoke.Revoker
	OAuth  *oauth.Endpoints
	Node   Node
	Checks *forwardauth.Authorizer // finds the token in a request

	Issuer    *issuer.Issuer // nil means that this node issues no tokens
	Only      issuer.Only    // which other sessions a login ends
	MaxClaims int            // the limit on the claims that a caller adds, in bytes

	// DefaultIssuer is the issuer whose sessions a backend ends if it names none and Issuer is nil. "" means none.
	DefaultIssuer string

	Drained context.Context // ends when the node starts to shut down
	Log     *slog.Logger

	hasNotedLogin atomic.Bool // See noteLogin.
}

// handler is a handler that leaves the answer to an error to its caller.
type handler = func(http.ResponseWriter, *http.Request) error

// asAdmin calls next if the caller is an administrator. Otherwise it answers the request itself.
func (e *Endpoints) asAdmin(w http.ResponseWriter, r *http.Request, next handler) (err error) {
	e.Access.AdminOnly(func(w http.ResponseWriter, r *http.Request) { err = next(w, r) })(w, r)
	return err
}
