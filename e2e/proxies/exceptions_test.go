package proxies_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
)

// A request ends at one of these places.
const (
	atProxy   = "the proxy" // it was refused, or the proxy answered it
	atNode    = "a node"
	atBackend = "the backend"
)

// reporter returns the address of a server that answers with its place and the Upgrade headers that it got. It
// answers checks with the given status.
func reporter(t *testing.T, place string, checkStatus int) string {
	return strings.TrimPrefix(serveHandler(t, func(w http.ResponseWriter, r *http.Request) {
		if place == atNode && strings.HasPrefix(r.RequestURI, "/v1/check?require_aud=api") {
			w.Header().Set("WWW-Authenticate", "Bearer") // HAProxy's script needs it for a 401.
			w.WriteHeader(checkStatus)
			return
		}
		fmt.Fprintf(w, "%s\nupgrade=%s", place, strings.Join(r.Header["Upgrade"], ","))
	}), "http://")
}

// startWithVerdict runs a proxy whose checks all get the given status. The function that it returns sends a request,
// and reports where the request ended and with which upgrade.
func startWithVerdict(t *testing.T, p proxy, status int) func(request string) (place, upgrade string) {
	nodes := [2]string{reporter(t, atNode, status), reporter(t, atNode, status)}
	addr := strings.TrimPrefix(p.start(t, "http://"+reporter(t, atBackend, 0), nodes), "http://")
	return func(request string) (string, string) {
		line, headers, _ := strings.Cut(request, "\r\n")
		status, body := raw(t, addr, strings.TrimSpace(line+" HTTP/1.1\r\n"+headers))
		if status == 0 {
			t.Errorf("%q got no answer", request)
		}
		if len(body) != 2 || !strings.HasPrefix(body[1], "upgrade=") {
			return atProxy, ""
		}
		return body[0], strings.TrimPrefix(body[1], "upgrade=")
	}
}

func checkingProxies() []proxy { return slices.Concat(proxies, luaGateways, []proxy{ingressNginx}) }

// TestOnlyNamedExceptionsSkipTheCheck refuses every check, so a request gets past the proxy only as an exception.
func TestOnlyNamedExceptionsSkipTheCheck(t *testing.T) {
	t.Parallel()
	const origin, method = "\r\nOrigin: " + page, "\r\nAccess-Control-Request-Method: PUT"
	for _, p := range checkingProxies() {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			send := startWithVerdict(t, p, http.StatusUnauthorized)
			expect := func(request string, places ...string) {
				t.Helper()
				if got, _ := send(request); !slices.Contains(places, got) {
					t.Errorf("%q ends at %s, want %s", request, got, strings.Join(places, " or "))
				}
			}
			for _, logout := range []string{"DELETE /v1/session", "DELETE /v1/sessions", "DELETE /v1/session?ack=all"} {
				expect(logout, atNode)
			}
			for _, request := range []string{
				"GET /", "GET /v1/check", "GET /v1/check?optional=true", "GET /_rescind", "DELETE /_logout",
				"GET /v1/session", "POST /v1/sessions", "PUT /v1/session", "POST /v1/sessions" + origin + method,
				"DELETE /v1/sessions/other", "DELETE /v1/session/", "DELETE /v1/sessionsx", "DELETE /x/v1/session",
				"DELETE /V1/SESSION", "DELETE /v1/session;x", "DELETE /v1/session/../../x", "DELETE /x?/v1/session",
				"OPTIONS /", "OPTIONS /" + origin, "OPTIONS /" + method, "OPTIONS /\r\nOrigin:" + method,
				"GET /" + origin + method, "GET /metrics", "OPTIONS /" + origin + method,
				"OPTIONS /\r\nOrigin: https://evil.example" + method,
				"OPTIONS /" + origin + method + "\r\nConnection: Upgrade\r\nUpgrade: websocket",
			} {
				expect(request, atProxy)
			}
			expect("OPTIONS /v1/session", atProxy, atNode)
		})
	}
}

// TestProxiesAnswerPreflightsOfListedOrigins refuses every check, so 401 shows that the proxy has checked a request.
func TestProxiesAnswerPreflightsOfListedOrigins(t *testing.T) {
	t.Parallel()
	for _, p := range proxies {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			backend := serveHandler(t, func(_ http.ResponseWriter, r *http.Request) {
				t.Errorf("the backend gets %s %s", r.Method, r.RequestURI)
			})
			node := reporter(t, atNode, http.StatusUnauthorized)
			// A preview deployment has such an origin, which is too long for a key of nginx's map.
			const listed = "https://shop-git-a-branch-with-a-rather-long-name-of-a-team.previews.app.example"
			p.origin = listed
			front := p.start(t, backend, [2]string{node, node})
			preflight := func(origin string) *http.Response {
				return ask(t, "OPTIONS", front+"/x", "", "a body", "Origin", origin, "Access-Control-Request-Method", "PUT",
					"Access-Control-Request-Headers", "authorization,baggage")
			}

			answer := preflight(listed)
			if answer.StatusCode != http.StatusOK && answer.StatusCode != http.StatusNoContent {
				t.Errorf("a listed origin gets %s", answer.Status)
			}
			for name, want := range map[string]string{
				"Origin": listed, "Credentials": "true", "Methods": "PUT", "Headers": "authorization,baggage",
			} {
				if got := answer.Header.Values("Access-Control-Allow-" + name); len(got) != 1 || !strings.Contains(got[0], want) {
					t.Errorf("Access-Control-Allow-%s is %q, want %s in it", name, got, want)
				}
			}

			for _, origin := range []string{
				"https://evil.example", listed + ".evil.example", strings.Replace(listed, "https", "http", 1),
				strings.Replace(listed, ".app", "-app", 1), "null",
			} {
				answer := preflight(origin)
				if answer.StatusCode != http.StatusUnauthorized || answer.Header.Get("Access-Control-Allow-Origin") != "" {
					t.Errorf("%s gets %s with %v, want 401 without CORS", origin, answer.Status, answer.Header)
				}
			}
		})
	}
}

// TestLogoutRouteReachesOnlyLogouts sends paths that are a logout only after normalization. A proxy may refuse them
// or forward the normalized path. It must not forward the original, which is another endpoint of the node.
func TestLogoutRouteReachesOnlyLogouts(t *testing.T) {
	t.Parallel()
	for _, p := range checkingProxies() {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			node := strings.TrimPrefix(serveHandler(t, func(w http.ResponseWriter, r *http.Request) {
				if r.Method != "GET" && r.RequestURI != "/v1/session" {
					t.Errorf("the node gets %s %s", r.Method, r.RequestURI)
				}
				if r.URL.Path != "/readyz" {
					w.WriteHeader(http.StatusUnauthorized)
				}
			}), "http://")
			url := p.start(t, "http://"+reporter(t, atBackend, 0), [2]string{node, node})
			addr := strings.TrimPrefix(url, "http://")
			for _, path := range []string{
				"/v1/check/../session", "/v1/check/%2e%2e/session", "/v1/check/..%2fsession",
				"/dashboard/../v1/session", "/v1/sessions/other/../../session", "//v1//session", "/v1/%73ession",
			} {
				if status, _ := raw(t, addr, "DELETE "+path+" HTTP/1.1"); status < 300 {
					t.Errorf("DELETE %s gets %d", path, status)
				}
			}
		})
	}
}

func TestOnlyAnAcceptedCheckPasses(t *testing.T) {
	t.Parallel()
	for _, p := range checkingProxies() {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			for status, want := range map[int]string{200: atBackend, 404: atProxy, 429: atProxy, 500: atProxy} {
				if got, _ := startWithVerdict(t, p, status)("GET /"); got != want {
					t.Errorf("after a check with status %d, the request ends at %s", status, got)
				}
			}
		})
	}
}

// TestNoOtherUpgradeHidesBehindWebSocket: after an upgrade to h2c, the proxy would check no further request.
func TestNoOtherUpgradeHidesBehindWebSocket(t *testing.T) {
	t.Parallel()
	for _, p := range checkingProxies() {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			send := startWithVerdict(t, p, http.StatusOK)
			for _, protocols := range []string{
				"h2c", "h2c, websocket", "websocket, h2c", "h2c\r\nUpgrade: websocket", "websocket\r\nUpgrade: h2c",
			} {
				_, got := send("GET /\r\nConnection: Upgrade\r\nUpgrade: " + protocols)
				if strings.Contains(got, "h2c") {
					t.Errorf("Upgrade: %q reaches the backend as %q", protocols, got)
				}
			}
		})
	}
}
