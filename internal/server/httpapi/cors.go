package httpapi

import (
	"net/http"
	"slices"
)

const requestedMethod = "Access-Control-Request-Method"

// shareWith sets the CORS headers if r comes from one of Config.Origins, and reports whether r is only a preflight
// request. The page may read errors too, because otherwise it could not notice that its user has been logged out.
//
// Every page may read public documents, and no page of another origin reads what
// endpoints for administrators answer.
func (f *router) shareWith(w http.ResponseWriter, r *http.Request, here []route) (asked bool) {
	h := w.Header()
	switch origins := f.settings.origins; {
	case len(here) == 0 || here[0].who == byAdmin:
		return false
	case here[0].isPublicDocument():
		h.Set("Access-Control-Allow-Origin", "*")
	case len(origins) == 0:
		return false
	default:
		h.Set("Vary", "Origin") // also without an Origin, or a cache would serve that answer to pages
		origin := r.Header["Origin"]
		if len(origin) != 1 || !slices.Contains(origins, origin[0]) {
			return false
		}
		h["Access-Control-Allow-Origin"] = origin
		h.Set("Access-Control-Allow-Credentials", "true") // the token may be in a cookie
		h.Set("Access-Control-Expose-Headers", "WWW-Authenticate, Retry-After, DPoP-Nonce, Rescind-Version")
	}
	if r.Method != http.MethodOptions || r.Header.Get(requestedMethod) == "" || here[0].path == checkPath {
		return false // a proxy's question about such a request is a check like any other
	}
	h.Set("Access-Control-Allow-Methods", allowed(here))
	// A page may add its own headers to every call, as tracing does. A browser takes "*" literally if it sends cookies.
	h["Access-Control-Allow-Headers"] = r.Header["Access-Control-Request-Headers"]
	h.Set("Access-Control-Max-Age", "600")
	w.WriteHeader(http.StatusNoContent)
	return true
}
