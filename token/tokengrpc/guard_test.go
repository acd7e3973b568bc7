package tokengrpc_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"rescind/guard"
	"rescind/rescindtest"
	"rescind/token"
	"rescind/token/tokengrpc"
)

type incoming struct {
	grpc.ServerStream
	ctx context.Context
}

func (s incoming) Context() context.Context { return s.ctx }

// optionalEntrances returns the optional entrances that can be built on v. Each sends one header, and reports whether
// the call passed as a "user", passed as "anonymous", or was "refused".
func optionalEntrances(t *testing.T, v *token.Verifier) map[string]func(name, value string) string {
	var outcome string
	handle := func(ctx context.Context) {
		outcome = "anonymous"
		if _, ok := token.FromContext(ctx); ok {
			outcome = "user"
		}
	}
	call := func(name, value string) context.Context {
		outcome = "refused"
		return metadata.NewIncomingContext(t.Context(), metadata.Pairs(name, value))
	}
	unary := tokengrpc.UnaryServerInterceptor(v, tokengrpc.Optional())
	stream := tokengrpc.StreamServerInterceptor(v, tokengrpc.Optional())
	handler := token.Middleware(v, token.Optional())(
		http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { handle(r.Context()) }))
	return map[string]func(name, value string) string{
		"unary": func(name, value string) string {
			unary(call(name, value), nil, new(grpc.UnaryServerInfo),
				func(ctx context.Context, _ any) (any, error) { handle(ctx); return nil, nil })
			return outcome
		},
		"stream": func(name, value string) string {
			stream(nil, incoming{ctx: call(name, value)}, new(grpc.StreamServerInfo),
				func(_ any, s grpc.ServerStream) error { handle(s.Context()); return nil })
			return outcome
		},
		"HTTP": func(name, value string) string {
			r := httptest.NewRequestWithContext(call(name, value), http.MethodGet, "/", nil)
			r.Header.Set(name, value)
			handler.ServeHTTP(httptest.NewRecorder(), r)
			return outcome
		},
	}
}

func TestAGuardsAdviceIsOnlyInTheLog(t *testing.T) {
	var log bytes.Buffer
	g, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), guard.Config{
		Secret:   []byte("q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1uXo5NiC0eTzWb"),
		Lifetime: time.Hour,
		Logger:   slog.New(slog.NewTextHandler(&log, nil)),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()

	raw, _ := jwt.New(jwt.SigningMethodHS256).SignedString([]byte("any key"))
	ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs("authorization", "JWT "+raw))
	_, err = tokengrpc.UnaryServerInterceptor(g.Verifier())(ctx, nil, &grpc.UnaryServerInfo{}, nil)
	if !errors.Is(err, token.ErrNoToken) || !strings.HasSuffix(err.Error(), "header is not accepted") {
		t.Errorf("the client gets %v, want only what has happened", err)
	}
	if !strings.Contains(log.String(), "guard.Config.TokenFrom") {
		t.Errorf("the log lacks the cure: %s", &log)
	}
}

func TestGuardsVerifierReadsTheGuardsPlaces(t *testing.T) {
	secret := []byte("q7Vn2xLp9ZcR4tYw8KdHs3BmJf6GaE1uXo5NiC0eTzWb")
	mint := func(sid string) string {
		raw, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
			"sub": "ada", "sid": sid, "iat": time.Now().Unix(), "exp": time.Now().Add(time.Minute).Unix(),
		}).SignedString(secret)
		return raw
	}
	for name, c := range map[string]struct {
		place          token.Extractor
		header, prefix string
		unread         bool
	}{
		"bare token":                {token.FromHeader("Authorization"), "authorization", "", false},
		"bare token, with schemes":  {token.Schemes{}.FromHeader("Authorization"), "authorization", "", false},
		"other scheme":              {token.FromAuthorization("JWT"), "authorization", "JWT ", false},
		"other header":              {token.FromHeader("X-Token"), "x-token", "", false},
		"cookie":                    {token.FromCookie("jwt"), "cookie", "jwt=", false},
		"bearer beside cookies":     {token.FromCookie("jwt"), "authorization", "Bearer ", false},
		"bearer beside bare tokens": {token.FromHeader("Authorization"), "authorization", "Bearer ", false},
		"unread bare token":         {nil, "authorization", "", true},
		"unread header":             {token.FromCookie("jwt"), "x-token", "", true},
	} {
		var log bytes.Buffer
		cfg := guard.Config{Secret: secret, Lifetime: time.Hour, Logger: slog.New(slog.NewTextHandler(&log, nil))}
		if c.place != nil {
			cfg.TokenFrom = []token.Extractor{c.place}
		}
		g, err := guard.New(t.Context(), rescindtest.NewNode(time.Now), cfg)
		if err != nil {
			t.Fatal(err)
		}
		live, ended := mint("laptop"), mint("phone")
		if err := g.LogoutToken(t.Context(), ended); err != nil {
			t.Fatal(err)
		}
		want, warnings := "user refused", 0
		if c.unread {
			want, warnings = "anonymous anonymous", 1
		}
		for entrance, call := range optionalEntrances(t, g.Verifier()) {
			log.Reset()
			got := call(c.header, c.prefix+live) + " " + call(c.header, c.prefix+ended)
			if got != want || strings.Count(log.String(), "as anonymous") != warnings {
				t.Errorf("%s, %s: got %q and the log %q, want %q and %d warnings", name, entrance, got, &log, want, warnings)
			}
		}
		g.Close()
	}
}
