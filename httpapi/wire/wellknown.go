package wire

import (
	"net/http"
	"net/url"
	"strings"

	"rescind/internal/problem"
)

// WriteWellKnown answers with the public document that describes the URL of. The request is for
// path, which the path of that URL may follow (RFC 8414 section 3.1); any other is answered by 404.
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
