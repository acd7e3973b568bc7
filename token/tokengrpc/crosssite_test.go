package tokengrpc_test

import (
	"context"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
	"rescind/token/tokengrpc"
)

// A proxy for gRPC-Web passes a browser's headers on as metadata.
func TestACookieFromAnotherSiteAuthenticatesNoCall(t *testing.T) {
	secret := []byte("q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1uXo5NiC0eTzWb")
	g, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), guard.Config{
		Secret: secret, Lifetime: time.Hour,
		TokenFrom: []token.Extractor{token.FromCookie("jwt")}, TrustedOrigins: []string{"https://partner.example"},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	raw, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"sub": "ada", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix(),
	}).SignedString(secret)
	if err != nil {
		t.Fatal(err)
	}

	const other = "https://other.example"
	for _, c := range []struct {
		origin  string
		options []tokengrpc.Option
		want    codes.Code
		isAda   bool
	}{
		{origin: other, want: codes.PermissionDenied},
		{origin: other, options: []tokengrpc.Option{tokengrpc.Optional()}},
		{origin: other, options: []tokengrpc.Option{tokengrpc.TrustedOrigins(other)}, isAda: true},
		{origin: "https://partner.example", isAda: true},
		{origin: "https://api.example", isAda: true},
	} {
		md := metadata.Pairs(":authority", "api.example:443", "origin", c.origin, "cookie", "jwt="+raw)
		isAda := false
		_, err := tokengrpc.UnaryServerInterceptor(g.Verifier(), c.options...)(
			metadata.NewIncomingContext(t.Context(), md), nil, new(grpc.UnaryServerInfo),
			func(ctx context.Context, _ any) (any, error) {
				_, isAda = token.FromContext(ctx)
				return nil, nil
			})
		if status.Code(err) != c.want || isAda != c.isAda {
			t.Errorf("%+v: got %v, and the call is ada's: %t", c, err, isAda)
		}
	}
}
