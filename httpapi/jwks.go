package httpapi

import (
	"net/http"
	"strconv"

	"rescind/internal/problem"
)

const jwksPath = "/.well-known/jwks.json"

// getJWKS publishes the keys of a local issuer (RFC 7517). They are public, and
// verifiers may keep them for a minute: longer, and a verifier behind a cache
// would refuse tokens for that long after a key has been rotated.
func (f *router) getJWKS(w http.ResponseWriter, _ *http.Request) error {
	if f.settings.jwks == nil {
		return &problem.Error{Kind: problem.NotFound, Detail: "this node does not publish keys"}
	}
	set, err := f.settings.jwks()
	if err != nil {
		return err
	}
	h := w.Header()
	h.Set("Cache-Control", "public, max-age=60")
	h.Set("Content-Type", "application/jwk-set+json")
	h.Set("Content-Length", strconv.Itoa(len(set)))
	w.Write(set) // a client that has gone away needs no answer
	return nil
}
