package httpapi_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"os"

	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/internal/server/httpapi"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// The HTTP interface of a node beside a service of one's own, which also issues the
// tokens: forward-auth, and logging out.
func Example() {
	ctx, quiet := context.Background(), slog.New(slog.DiscardHandler)
	dir, err := os.MkdirTemp("", "rescind-example-")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	node, err := cluster.Open(ctx, cluster.Config{Drivers: drivers.All, Name: "api-1", DataDir: dir, Logger: quiet})
	if err != nil {
		fmt.Println(err)
		return
	}
	defer node.Close()
	keys, err := signing.Generate()
	if err != nil {
		fmt.Println(err)
		return
	}
	sessions, err := issuer.New(issuer.Config{Issuer: "https://shop.example", Keys: keys, Checker: node, Revoker: node})
	if err != nil {
		fmt.Println(err)
		return
	}
	verifier, err := token.NewVerifier(
		ctx,
		token.VerifierConfig{Issuers: []token.TrustedIssuer{sessions.Trust()}, Checker: node},
	)
	if err != nil {
		fmt.Println(err)
		return
	}
	defer verifier.Close()
	api, err := httpapi.New(httpapi.Config{
		Node: node, Verifier: verifier, Issuer: "https://shop.example", JWKS: keys.JWKS, Logger: quiet,
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	handler := api.Handler()

	phone, err := sessions.Login(ctx, "ada", issuer.LoginOptions{})
	if err != nil {
		fmt.Println(err)
		return
	}
	for _, call := range [][2]string{{"GET", "/v1/check"}, {"DELETE", "/v1/session"}, {"GET", "/v1/check"}} {
		r := httptest.NewRequest(call[0], call[1], nil)
		r.Header.Set("Authorization", "Bearer "+phone.AccessToken)
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, r)
		fmt.Println(call[0], call[1], w.Code)
	}
	// Output:
	// GET /v1/check 200
	// DELETE /v1/session 200
	// GET /v1/check 401
}
