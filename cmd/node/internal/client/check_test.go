package client

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestCheckKnowsANode checks that a token is not reported as valid because some other server answers 200, or redirects
// to a login page.
func TestCheckKnowsANode(t *testing.T) {
	for name, c := range map[string]struct {
		answer http.HandlerFunc
		code   int
	}{
		"a node":       {func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("X-Auth-Subject", "") }, ExitOK},
		"a web server": {func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("welcome")) }, ExitUnreachable},
		"a page to log in": {func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, "/login", http.StatusFound)
		}, ExitRefused},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(c.answer)
			t.Cleanup(server.Close)
			var out strings.Builder
			code := run(t.Context(), []string{"check", "--addr", server.URL}, strings.NewReader("a.b.c"), &out, &out)
			if code != c.code || strings.Contains(out.String(), "valid") != (code == ExitOK) {
				t.Errorf("%d: %s", code, out.String())
			}
		})
	}
}
