// Package response keeps a client from taking the response of an interrupted handler for a complete one.
//
// The package looks at a response only after its handler has returned. A wrapper around every ResponseWriter would know
// more, but it would cost every request, and hide the writer's type. Routers such as Gin would also write past it.
package response

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"strings"
	"time"
)

// bodyHeaders describe the body that the handler meant to send, and would be wrong for an error.
var bodyHeaders = []string{
	"Cache-Control", "Content-Disposition", "Content-Length", "Content-Type", "Etag", "Expires", "Last-Modified",
}

// EndIncomplete ends the response w to r, which may lack a part of its body. If the response has not begun,
// EndIncomplete calls refuse, which answers with an error. If it has begun as a success, EndIncomplete breaks the
// transfer.
//
// EndIncomplete leaves a response alone that cannot mislead: an error, a redirect, an event stream, a hijacked
// connection, and a body whose length has been announced.
func EndIncomplete(w http.ResponseWriter, r *http.Request, refuse func()) {
	isTunnel := r.Method == http.MethodConnect // This is a WebSocket of HTTP/2, which has no hijacking.
	if isTunnel || isEventStream(w.Header()) {
		return
	}

	inner := innermost(w)
	sent, isKnown := stateOf(inner)
	hasLength := sent.status != 0 && w.Header().Get("Content-Length") != ""
	switch {
	case !isKnown:
		abortUnknown(inner, r)
		return
	case sent.isHijacked, hasLength:
		return
	case sent.status == 0:
		for _, name := range bodyHeaders {
			w.Header().Del(name)
		}
		refuse()
		if answersLater(w) {
			return
		}
	}

	// A wrapper that buffers may still hold an error's status, or a success from before the call of refuse.
	if sent, _ = stateOf(inner); sent.status == 0 {
		_ = http.NewResponseController(w).Flush()
	}
	if sent, _ = stateOf(inner); sent.mayMislead() {
		_ = http.NewResponseController(inner).Flush() // A proxy takes a server that sends no header for unhealthy.
		abort(inner, r)
	}
}

func isEventStream(header http.Header) bool {
	mediaType, _, _ := strings.Cut(header.Get("Content-Type"), ";")
	return strings.EqualFold(strings.TrimSpace(mediaType), "text/event-stream")
}

// abortUnknown breaks the transfer of a writer that hides its status, such as that of http.TimeoutHandler.
func abortUnknown(w http.ResponseWriter, r *http.Request) {
	if r.Context().Value(http.ServerContextKey) == nil {
		return // A recorder has no transfer, and nothing would recover from a panic.
	}
	if _, err := w.Write(nil); !errors.Is(err, http.ErrHijacked) {
		abort(w, r)
	}
}

// abort makes the client's read of the response fail. A panic is the last resort, because a recovering middleware would
// turn it into a clean end.
func abort(w http.ResponseWriter, r *http.Request) {
	controller := http.NewResponseController(w)
	endsByClosing := !r.ProtoAtLeast(1, 1)
	if !endsByClosing && controller.SetWriteDeadline(time.Unix(1, 0)) == nil {
		return
	}

	conn, _, err := controller.Hijack()
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	reset(conn)
}

// reset closes conn so that its peer reads an error. In HTTP/1.0, which nginx uses by default, an orderly close is the
// regular end of a body.
func reset(conn net.Conn) {
	if secure, ok := conn.(*tls.Conn); ok {
		conn = secure.NetConn()
	}
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // This fails only if the connection has already ended.
	}
	_ = conn.Close()
}
