package server

import (
	"context"
	"net"
	"net/http"
	"sync"
	"time"

	"rescind/internal/base/problem"
	"rescind/internal/server/httpapi"
)

// waitingGrace is how long the requests to a waiting node may delay the API.
const waitingGrace = time.Second

// answerWhileWaiting serves the HTTP listeners until stop is called, and then leaves them open for the API.
//
// The API needs a node, and the node may need the key that its database stores. Without these answers, a liveness probe
// would time out for as long as the database is down, and the platform would kill the process.
func (s *Service) answerWhileWaiting(l listeners) (stop func()) {
	waiting, cancel := context.WithCancel(context.Background())
	var servers sync.WaitGroup
	for _, listener := range []net.Listener{l.http, l.admin} {
		if listener != nil {
			borrowed := borrowedListener{Listener: listener, socket: l.sockets[listener]}
			servers.Go(func() { s.serveWaiting(waiting, borrowed) })
		}
	}

	return func() {
		cancel()
		servers.Wait()
	}
}

// serveWaiting answers on one listener until ctx ends. If the listener fails, the API's server reports that later.
func (s *Service) serveWaiting(ctx context.Context, l borrowedListener) {
	defer l.giveBack()

	server := httpapi.NewServer(l.Addr().String(), s.limits.requests.Handler(http.HandlerFunc(answerWaiting)), s.log)
	server.SetKeepAlivesEnabled(false) // A client's next request must be able to reach the API.
	if s.cert != nil {
		server.TLSConfig = s.cert.config()
	}
	endpoint := httpEndpoint{server: server, listener: l}

	var serving sync.WaitGroup
	defer serving.Wait()
	serving.Go(func() { _ = endpoint.run() })
	<-ctx.Done()

	grace, cancel := context.WithTimeout(context.Background(), waitingGrace)
	defer cancel()
	_ = endpoint.stop(grace)
}

// answerWaiting answers as the API does for a node that is alive, but not ready.
func answerWaiting(w http.ResponseWriter, r *http.Request) {
	const reason = "this node is waiting for its database"
	switch r.URL.Path {
	case "/healthz":
		problem.WriteJSON(w, http.StatusOK, map[string]any{"status": "ok"})
	case "/readyz", "/readyz/fresh":
		problem.NotReady.SetRetry(w.Header())
		readiness := map[string]any{"ready": false, "reasons": []string{reason}, "staleness_ms": nil}
		problem.WriteJSON(w, http.StatusServiceUnavailable, readiness)
	default:
		problem.NotReady.Write(w, reason)
	}
}

// borrowedListener lets a server use a listener without closing its socket.
type borrowedListener struct {
	net.Listener
	socket *net.TCPListener
}

// Close makes Accept fail. New connections wait in the socket's queue.
func (l borrowedListener) Close() error { return l.socket.SetDeadline(time.Unix(1, 0)) }

// giveBack undoes Close. It can fail only if the socket is closed.
func (l borrowedListener) giveBack() { _ = l.socket.SetDeadline(time.Time{}) }
