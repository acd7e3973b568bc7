package token_test

import (
	"bytes"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rescind/token"
)

func TestOptionalWarnsOfTokensThatItDoesNotRead(t *testing.T) {
	const raw = "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhZGEifQ.c2lnbmF0dXJl"
	for name, c := range map[string]struct {
		target, header, value string
		warnings              int
	}{
		"cookie":       {"/", "Cookie", "theme=dark; jwt=" + raw, 1},
		"header":       {"/", "X-Token", raw, 1},
		"other scheme": {"/", "Authorization", "JWT " + raw, 1},
		"query":        {"/?jwt=" + raw, "Accept", "*/*", 1},
		"no token":     {"/?cursor=eyJwYWdlIjoyfQ", "Cookie", "theme=dark", 0},
	} {
		var log bytes.Buffer
		verifier, err := token.NewVerifier(t.Context(), token.VerifierConfig{
			DangerouslyIgnoreRevocations: true, Logger: slog.New(slog.NewTextHandler(&log, nil)),
		})
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			// The recipes for Gin, Echo, Fiber and huma build the middleware for each request.
			handler := token.Middleware(verifier, token.Optional())(http.NotFoundHandler())
			r, w := httptest.NewRequest(http.MethodGet, c.target, nil), httptest.NewRecorder()
			r.Header.Set(c.header, c.value)
			if handler.ServeHTTP(w, r); w.Code != http.StatusNotFound {
				t.Errorf("%s: the request got %d and did not reach the handler", name, w.Code)
			}
		}
		if strings.Count(log.String(), "token.TokenFrom") != c.warnings || strings.Contains(log.String(), "eyJ") {
			t.Errorf("%s: want %d warnings without the token, got %q", name, c.warnings, &log)
		}
		verifier.Close()
	}
}
