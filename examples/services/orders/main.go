// Command orders answers GET /orders and the gRPC method shop.Orders/List, on one port. It checks tokens in its own
// memory, and can neither sign a token nor reach the database.
//
//	RESCIND_CLUSTER_FOLLOW  the login service's address for followers, such as login:7947, or none to run alone
//	RESCIND_FOLLOW_KEY      the output of "rescind keys follower --database URL"
package main

import (
	"context"
	"fmt"
	"net/http"

	"google.golang.org/grpc"

	"rescind/examples/services/internal/service"
	"rescind/guard"
	"rescind/guard/followguard"
	"rescind/guard/guardmetrics"
	"rescind/token"
	"rescind/token/tokengrpc"
)

func main() { service.Main(run) }

func run(ctx context.Context) error {
	issuer, err := service.Issuer()
	if err != nil {
		return err
	}
	g, err := followguard.Open(ctx, guard.Config{Issuer: issuer})
	if err != nil {
		return err
	}
	defer g.Close()
	return service.Serve(ctx, routes(g))
}

func routes(g *guard.Guard) http.Handler {
	// Set both interceptors. Otherwise a streaming method that is added later would be open to all.
	rpc := grpc.NewServer(
		grpc.UnaryInterceptor(tokengrpc.UnaryServerInterceptor(g.Verifier())),
		grpc.StreamInterceptor(tokengrpc.StreamServerInterceptor(g.Verifier())),
	)
	rpc.RegisterService(&ordersService, nil)

	mux := http.NewServeMux()
	mux.Handle("GET /orders", g.Protect(http.HandlerFunc(serveOrders)))
	mux.Handle("POST /shop.Orders/", rpc)
	mux.HandleFunc("GET /ready", g.Ready)
	mux.Handle("GET /metrics", service.Metrics(guardmetrics.OfFollower(g)))
	return mux
}

func serveOrders(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	fmt.Fprintln(w, listOrders(r.Context()))
}

// listOrders serves both protocols, because the middleware and the interceptors put the caller in the same place.
func listOrders(ctx context.Context) string {
	caller, _ := token.FromContext(ctx)
	return "the orders of " + caller.Token.Subject
}
