package admission

import "net/http"

// Handler limits the concurrent HTTP/2 requests to next. Requests beyond the limit get 503 without a body.
//
// An HTTP/1 connection carries one request at a time, so the limit on connections covers it. An HTTP/2 connection
// carries over a hundred, and each keeps its headers in memory while it waits for a body or for the client to read.
func (l *Limiter) Handler(next http.Handler) http.Handler {
	if l == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if req.ProtoMajor < 2 {
			next.ServeHTTP(w, req)
			return
		}
		from := ParseAddr(req.RemoteAddr)
		if !l.TryAcquire(from, 1) {
			// A response with only headers ends the stream, even if the client's flow control allows no data.
			w.Header().Set("Retry-After", "1")
			w.Header().Set("Content-Length", "0")
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		defer l.Release(from, 1)
		next.ServeHTTP(w, req)
	})
}
