package proxies_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
)

const page = "https://app.example" // an origin that the nodes know

// browsers: what the pages of another origin do.
func browsers(t *testing.T, url string) {
	raw := mint(t, "browser")
	resp := ask(t, "OPTIONS", url+"/v1/session", "", "", "Origin", page, "Access-Control-Request-Method", "DELETE")
	if resp.StatusCode != 204 || resp.Header.Get("Access-Control-Allow-Origin") != page {
		t.Errorf("the preflight of a logout is answered by %d, for %q",
			resp.StatusCode, resp.Header.Get("Access-Control-Allow-Origin"))
	}
	for _, c := range []struct {
		raw, origin, want string
		status            int
	}{
		{"", page, page, 401},
		{mint(t, "browser", "sub", "bob"), page, page, 403},
		{"", "https://evil.example", "", 401},
		{raw, page, "", 200}, // the backend's to say
	} {
		resp := ask(t, "GET", url, c.raw, "", "Origin", c.origin)
		if readers := strings.Join(resp.Header.Values("Access-Control-Allow-Origin"), " "); resp.StatusCode != c.status ||
			readers != c.want {
			t.Errorf("%d to %s may be read by %q, want %d and %q", resp.StatusCode, c.origin, readers, c.status, c.want)
		}
	}
	if got := ask(t, "GET", url, "", "", "Cookie", "token="+raw).StatusCode; got != 200 {
		t.Errorf("a token in a cookie is answered by %d", got)
	}
	if got := ask(t, "GET", url, "", "", "Cookie", "token="+raw, "Sec-Fetch-Site", "cross-site").StatusCode; got != 403 {
		t.Errorf("a cookie that another site had sent is answered by %d", got)
	}
	if got := ask(t, "GET", url+"/x?token="+raw, "", "").StatusCode; got != 200 {
		t.Errorf("a token in the URL is answered by %d", got)
	}
	upgrades(t, url, raw)
}

// upgrades: WebSockets pass with a token, and nothing else that would make a connection
// to the backend on which requests are not checked.
func upgrades(t *testing.T, url, raw string) {
	for _, c := range []struct {
		protocol, cookie string
		status           int
	}{{"websocket", "token=" + raw, 101}, {"websocket", "", 401}, {"h2c", "token=" + raw, 200}} {
		conn, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(fixtures.Patience))
		fmt.Fprintf(conn, "GET /socket HTTP/1.1\r\nHost: api\r\nConnection: Upgrade\r\nUpgrade: %s\r\n"+
			"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nCookie: %s\r\n\r\n",
			c.protocol, c.cookie)
		in := bufio.NewReader(conn)
		resp, err := http.ReadResponse(in, nil)
		if err != nil || resp.StatusCode != c.status {
			t.Errorf("upgrade to %s: %+v, %v; want %d", c.protocol, resp, err, c.status)
			continue
		}
		switch c.status {
		case 101:
			fmt.Fprint(conn, "alice?\n")
			if line, err := in.ReadString('\n'); err != nil || line != "alice?\n" {
				t.Errorf("over the WebSocket comes %q, %v", line, err)
			}
		case 200:
			var got seen
			if err := json.NewDecoder(resp.Body).Decode(&got); err != nil || got.Header.Get("Upgrade") != "" {
				t.Errorf("upgrade to %s passes: %q, %v", c.protocol, got.Header, err)
			}
		}
	}
}

// echo is a WebSocket as far as proxies see it: what comes after 101 is sent back.
func echo(w http.ResponseWriter, r *http.Request) {
	conn, both, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer conn.Close()
	fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"+
		"Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n")
	io.Copy(conn, both.Reader)
}
