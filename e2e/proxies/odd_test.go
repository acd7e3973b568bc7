package proxies_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

// TestOddRequests: what is rare, allowed and read differently by a proxy, a node and a
// backend must neither pass without a check nor with another identity.
func TestOddRequests(t *testing.T) {
	t.Parallel()
	for _, p := range proxies {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			s := newSetup(t)
			s.meet(t)
			url := p.start(t, s.backend.URL, s.addrs())
			addr, good, bad := strings.TrimPrefix(url, "http://"), mint(t, "a"), mint(t, "a")+"A"
			for name, c := range map[string]struct {
				request string
				pass    bool
			}{
				"a bad token after a good one": {"GET / HTTP/1.1\r\nAuthorization: Bearer " + good +
					"\r\nAuthorization: Bearer " + bad, false},
				"a good token after a bad one": {"GET / HTTP/1.1\r\nAuthorization: Bearer " + bad +
					"\r\nAuthorization: Bearer " + good, false},
				"two tokens in one header": {"GET / HTTP/1.1\r\nAuthorization: Bearer " + good + ", Bearer " + bad, false},
				"a name in capitals":       {"GET / HTTP/1.1\r\nAUTHORIZATION: BEARER " + good, true},
				"cookies in two headers":   {"GET / HTTP/1.1\r\nCookie: a=b\r\nCookie: c=d; token=" + good, true},
				"a token of more than 32 KiB": {"GET / HTTP/1.1\r\nAuthorization: Bearer " +
					mint(t, "a", "big", strings.Repeat("x", 24<<10)), false},
				"the path of a node's own":         {"GET /v1/check?optional=true HTTP/1.1", false},
				"an absolute URL":                  {"GET http://api/v1/session/../../x HTTP/1.1", false},
				"a logout's path in another case":  {"GET /V1/Session HTTP/1.1", false},
				"a logout's path with a semicolon": {"GET /v1/session;x HTTP/1.1", false},
			} {
				if status, _ := raw(t, addr, c.request); (status == 200) != c.pass {
					t.Errorf("%s: %d", name, status)
				}
			}
			// A body of unknown length is the backend's alone.
			resp := send(t, http.DefaultClient, url, good, io.MultiReader(strings.NewReader(strings.Repeat("x", 100_000))))
			isAlice(t, "a chunked body", resp, 100_000)
			if p.name == "haproxy" || p.name == "traefik" { // the others speak HTTP/2 over TLS alone
				two := &http.Transport{Protocols: new(http.Protocols)}
				defer two.CloseIdleConnections()
				two.Protocols.SetUnencryptedHTTP2(true)
				isAlice(t, "HTTP/2", send(t, &http.Client{Transport: two}, url, good, strings.NewReader("ten bytes.")), 10)
			}
		})
	}
}

// TestHalfAnswers: a node that breaks off is one that fails.
func TestHalfAnswers(t *testing.T) {
	t.Parallel()
	for _, p := range proxies {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			s := newSetup(t)
			s.meet(t)
			for _, answer := range []string{"HTTP/1.1 200 OK\r\nX-Auth-Sub", "HTTP/1.1 2", "what?\r\n\r\n"} {
				url := p.start(t, s.backend.URL, [2]string{breaksOff(t, answer), s.addrs()[1]})
				for range 4 {
					if p.name == "nginx" && !strings.HasPrefix(answer, "HTTP/") {
						continue // it takes this for HTTP/0.9, and refuses the request
					}
					isAlice(t, fmt.Sprintf("%q", answer), send(t, http.DefaultClient, url, mint(t, "a"), nil), 0)
				}
				alone := p.start(t, s.backend.URL, [2]string{breaksOff(t, answer), breaksOff(t, answer)})
				if resp := soon(t, "GET", alone, mint(t, "a")); resp.StatusCode != 503 {
					t.Errorf("where all nodes answer %q the proxy answers %d", answer, resp.StatusCode)
				}
			}
		})
	}
}

// breaksOff returns the address of a server that writes a part of an answer and closes.
func breaksOff(t *testing.T, answer string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				conn.SetDeadline(time.Now().Add(10 * time.Second))
				conn.Read(make([]byte, 4<<10))
				io.WriteString(conn, answer)
			}()
		}
	}()
	return l.Addr().String()
}

func send(t *testing.T, client *http.Client, url, raw string, body io.Reader) *http.Response {
	t.Helper()
	method := "GET"
	if body != nil {
		method = "POST"
	}
	req, err := http.NewRequestWithContext(t.Context(), method, url, body)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+raw)
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { resp.Body.Close() })
	return resp
}

// isAlice: the request has reached the backend whole, with its identity.
func isAlice(t *testing.T, what string, resp *http.Response, body int) {
	t.Helper()
	var got seen
	err := json.NewDecoder(resp.Body).Decode(&got)
	if resp.StatusCode != 200 || err != nil || got.Header.Get("X-Auth-Subject") != "alice" || got.Body != body {
		t.Errorf("%s: %d, %v, %d bytes of %q arrive", what, resp.StatusCode, err, got.Body, got.Header.Get("X-Auth-Subject"))
	}
}
