package httpapi

import (
	"net/http"

	"rescind/internal/base/problem"
	"rescind/internal/server/wire"
)

const jwksPath = "/.well-known/jwks.json"

// getJWKS publishes the keys of a local issuer (RFC 7517). They are public, and may be cached for a minute. That time
// is short, because a verifier behind a cache refuses the tokens of a new key until the cached copy expires.
func (f *router) getJWKS(w http.ResponseWriter, _ *http.Request) error {
	if f.settings.jwks == nil {
		return &problem.Error{Kind: problem.NotFound, Detail: "this node does not publish keys"}
	}
	set, err := f.settings.jwks()
	if err != nil {
		return err
	}
	w.Header().Set("Cache-Control", "public, max-age=60")
	wire.WriteEncoded(w, http.StatusOK, "application/jwk-set+json", set)
	return nil
}
