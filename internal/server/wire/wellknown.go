package wire

import (
	"net/http"
	"net/url"
	"strings"

	"rescind/internal/base/problem"
)

// WriteWellKnown responds with a public metadata document. The fourth argument is the URL that the document describes.
// The request's path must equal the given well-known path, optionally followed by the path of that URL (RFC 8414
// section 3.1). Any other path gets 404.
func WriteWellKnown(w http.ResponseWriter, r *http.Request, path, of string, document any) {
	at, err := url.Parse(strings.TrimSuffix(of, "/"))
	below := strings.TrimSuffix(strings.TrimPrefix(r.URL.Path, path), "/")
	if of == "" || err != nil || below != "" && below != at.Path {
		problem.NotFound.Write(w, "this node is not configured with a URL that matches this path")
		return
	}
	w.Header().Set("Cache-Control", "public, max-age=60")
	Write(w, http.StatusOK, document)
}
