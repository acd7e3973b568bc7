//go:build ignore

// This program makes a gRPC call before and after a logout. The script consumers builds it outside the repository.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"rescind/guard"
	"rescind/guard/gossipguard"
	"rescind/token/tokengrpc"
)

func main() {
	ctx := context.Background()
	secret := []byte(os.Getenv("JWT_SECRET"))
	g := must(gossipguard.Open(ctx, guard.Config{Secret: secret, Lifetime: time.Hour}))
	defer g.Close()

	server := grpc.NewServer(grpc.UnaryInterceptor(tokengrpc.UnaryServerInterceptor(g.Verifier())))
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	go server.Serve(listener)
	defer server.Stop()
	conn := must(grpc.NewClient(listener.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials())))
	defer conn.Close()

	now := time.Now().Unix()
	claims := jwt.MapClaims{"sub": "ada", "sid": "1", "iat": now, "exp": now + 3600}
	bearer := "Bearer " + must(jwt.NewWithClaims(jwt.SigningMethodHS256, claims).SignedString(secret))
	call := func() string {
		withToken := metadata.AppendToOutgoingContext(ctx, "authorization", bearer)
		_, err := grpc_health_v1.NewHealthClient(conn).Check(withToken, &grpc_health_v1.HealthCheckRequest{})
		return status.Code(err).String()
	}

	before := call()
	logout := httptest.NewRequest(http.MethodPost, "/logout", nil)
	logout.Header.Set("Authorization", bearer)
	g.Logout(httptest.NewRecorder(), logout)
	fmt.Println(before, call())
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
