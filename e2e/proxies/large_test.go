package proxies_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/cluster"
	"rescind/cluster/drivers"
	"rescind/internal/server/forwardauth"
	"rescind/internal/testing/fixtures"
)

// startBeforeReplica runs p in front of one node that keeps its list in memory and forwards the claim groups.
func startBeforeReplica(t *testing.T, p proxy) string {
	node, err := cluster.Open(t.Context(), cluster.Config{Drivers: drivers.All, Memory: &cluster.Memory{}, Logger: quiet})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { node.Close() })
	addr := serve(t, node, func(s *forwardauth.Settings) {
		s.TokenHeaders = []string{"X-Forwarded-Access-Token", "Cf-Access-Jwt-Assertion"}
		s.Claims = map[string]map[string]string{issuer: {"groups": "X-Auth-Roles"}}
	}).Listener.Addr().String()
	return p.start(t, newBackend(t).URL, [2]string{addr, addr})
}

func mintNow(t *testing.T, jti string, pairs ...any) string {
	return mint(t, jti, append(pairs, "iat", time.Now().Unix())...)
}

// chunked returns raw as the cookies token.0, token.1 and so on.
func chunked(raw string) string {
	var cookies []string
	for chunk := range slices.Chunk([]byte(raw), 4000) {
		cookies = append(cookies, fmt.Sprintf("token.%d=%s", len(cookies), chunk))
	}
	return strings.Join(cookies, "; ")
}

func TestLargestTokenBehindEachRecipe(t *testing.T) {
	t.Parallel()
	for _, p := range slices.Concat(proxies, envoys, luaGateways, []proxy{ingressNginx}) {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			front := startBeforeReplica(t, p)
			largest, tooLarge := fixtures.LargestToken(func(filler string) string { return mintNow(t, "a", "big", filler) })
			for name, headers := range map[string][]string{
				"as the bearer":         {"Authorization", "Bearer " + largest},
				"in a header":           {"X-Forwarded-Access-Token", largest},
				"in a header and split": {"Cf-Access-Jwt-Assertion", largest, "Cookie", chunked(largest)},
			} {
				if got := ask(t, "GET", front, "", "", headers...); got.StatusCode != http.StatusOK {
					t.Errorf("%s: %d", name, got.StatusCode)
				}
			}
			got := ask(t, "GET", front, tooLarge, "")
			if got.StatusCode != http.StatusUnauthorized || !strings.Contains(got.Header.Get("Www-Authenticate"), "too large") {
				t.Errorf("a token that is too large: %d %v", got.StatusCode, got.Header)
			}
			if p.standIn != nil { // It imitates only the filter, and routes no logouts.
				return
			}
			if got := ask(t, "DELETE", front+"/v1/session", largest, ""); got.StatusCode != http.StatusOK {
				t.Errorf("the logout: %d", got.StatusCode)
			}
			if got := ask(t, "GET", front, mintNow(t, "b"), "", "Cookie", chunked(largest)); got.StatusCode != 401 {
				t.Errorf("the revoked token behind a valid one: %d", got.StatusCode)
			}
		})
	}
}

func TestLargeClaimsAreForwarded(t *testing.T) {
	t.Parallel()
	for _, p := range slices.Concat(proxies, envoys) {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			front := startBeforeReplica(t, p)
			for name, groups := range map[string][]string{
				"110 groups":              slices.Repeat([]string{"0b5f6c1e-6a0f-4c56-9d0e-3f2a7c8b9d10"}, 110),
				"tripled by the encoding": {strings.Repeat("é", 12100)},
			} {
				resp := ask(t, "GET", front, mintNow(t, "a", "groups", groups), "")
				var got seen
				json.NewDecoder(resp.Body).Decode(&got)
				if arrived, _ := url.PathUnescape(got.Header.Get("X-Auth-Roles")); arrived != strings.Join(groups, ",") {
					t.Errorf("%s: %d, and %d bytes of groups arrive", name, resp.StatusCode, len(arrived))
				}
			}
		})
	}
}

func TestRefusalsKeepTheirCause(t *testing.T) {
	t.Parallel()
	for _, p := range proxies {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			front := startBeforeReplica(t, p)
			for kind, raw := range map[string]string{"predated": mint(t, "a"), "invalid-token": mintNow(t, "a") + "A"} {
				resp := ask(t, "GET", front, raw, "")
				if body, _ := io.ReadAll(resp.Body); resp.StatusCode != 401 || !strings.Contains(string(body), ":"+kind+`"`) {
					t.Errorf("want 401 with the type %s, got %d %s", kind, resp.StatusCode, body)
				}
			}
			huge := strings.Repeat("x", 44<<10)
			if resp := ask(t, "GET", front, huge, "", "Cookie", "a="+huge); resp.StatusCode != 431 {
				t.Errorf("headers beyond the node's limit: %d", resp.StatusCode)
			}
		})
	}
}
