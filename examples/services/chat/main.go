// Command chat echoes the messages of a WebSocket at GET /chat, and closes the socket at the logout. GET /me
// names the caller. Browsers cannot set headers on a WebSocket, so the token may also be in the query, as ?token=.
//
//	RESCIND_CLUSTER_FOLLOW  the login service's address for followers, such as login:7947, or none to run alone
//	RESCIND_FOLLOW_KEY      the output of "rescind keys follower --database URL"
package main

import (
	"context"
	"fmt"
	"net/http"

	"github.com/coder/websocket"

	"rescind/examples/services/internal/service"
	"rescind/guard"
	"rescind/guard/followguard"
	"rescind/guard/guardmetrics"
	"rescind/token"
)

// statusTokenEnded tells the client to refresh its token and connect again. After a logout, that refresh fails.
const statusTokenEnded websocket.StatusCode = 4401

func main() { service.Main(run) }

func run(ctx context.Context) error {
	issuer, err := service.Issuer()
	if err != nil {
		return err
	}
	places := []token.Extractor{token.Bearer, token.FromQuery("token")}
	g, err := followguard.Open(ctx, guard.Config{Issuer: issuer, TokenFrom: places})
	if err != nil {
		return err
	}
	defer g.Close()

	mux := http.NewServeMux()
	mux.Handle("GET /chat", g.Protect(http.HandlerFunc(chat)))
	mux.Handle("GET /me", g.Protect(http.HandlerFunc(service.Me)))
	mux.HandleFunc("GET /ready", g.Ready)
	mux.Handle("GET /metrics", service.Metrics(guardmetrics.OfFollower(g)))
	return service.Serve(ctx, mux)
}

func chat(w http.ResponseWriter, r *http.Request) {
	socket, err := websocket.Accept(w, r, nil)
	if err != nil {
		return // Accept has answered.
	}
	defer socket.CloseNow()

	caller, _ := token.FromContext(r.Context())
	loggedIn := r.Context()                // The logout ends this context.
	ctx := context.WithoutCancel(loggedIn) // A cancelled Read would drop the socket without a close frame.
	closeSocket := func() { socket.Close(statusTokenEnded, "the token has ended") }
	stop := context.AfterFunc(loggedIn, closeSocket)
	defer stop()

	for {
		kind, message, err := socket.Read(ctx)
		if err != nil {
			return
		}
		if loggedIn.Err() != nil { // A client can ignore the close frame, and keep sending.
			closeSocket()
			return
		}

		reply := fmt.Appendf(nil, "%s: %s", caller.Token.Subject, message)
		if err := socket.Write(ctx, kind, reply); err != nil {
			return
		}
	}
}
