package httpapi

import (
	"io"
	"net/http"
)

// closeIfUnreadWriter writes the response to an HTTP/1 request that has a body. If the request is refused before its
// body has been read to the end, the writer closes the connection. Otherwise net/http would wait for the body, up to
// the read timeout, before it sends the response. An unauthenticated client could then hold a connection by sending
// no body.
type closeIfUnreadWriter struct {
	http.ResponseWriter
	body eofTrackingBody
}

// eofTrackingBody is a request body that records whether it has been read to the end.
type eofTrackingBody struct {
	io.ReadCloser
	sawEOF bool
}

// Read implements io.Reader.
func (b *eofTrackingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.sawEOF = b.sawEOF || err == io.EOF
	return n, err
}

// closeIfUnread wraps w in a closeIfUnreadWriter if r is an HTTP/1 request with a body. Otherwise it returns w.
func closeIfUnread(w http.ResponseWriter, r *http.Request) http.ResponseWriter {
	if r.ContentLength == 0 || r.ProtoMajor != 1 {
		return w
	}
	return &closeIfUnreadWriter{ResponseWriter: w}
}

// track wraps the request's body, so that the writer learns when it has been read to the end.
func (w *closeIfUnreadWriter) track(body io.ReadCloser) io.ReadCloser {
	w.body.ReadCloser = body
	return &w.body
}

// WriteHeader implements http.ResponseWriter.
func (w *closeIfUnreadWriter) WriteHeader(status int) {
	if status >= http.StatusBadRequest && !w.body.sawEOF {
		w.Header().Set("Connection", "close")
	}
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap lets http.ResponseController reach the underlying writer.
func (w *closeIfUnreadWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
