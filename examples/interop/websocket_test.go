package interop_test

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"rescind/internal/testing/proc"
)

// TestWebSocketBackends: the examples in other languages end a connection when its token
// is revoked, and ask the next node where one does not answer.
func TestWebSocketBackends(t *testing.T) {
	for name, c := range map[string]struct {
		program, library string
		args             []string
	}{
		"Node.js": {"node", "require('ws')", []string{"-e"}},
		"Python":  {"/usr/bin/python3", "import websockets", []string{"-c"}}, // where Debian's packages are
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			env := append(os.Environ(), "NODE_PATH=/usr/share/nodejs")
			probe := exec.Command(c.program, append(c.args, c.library)...)
			probe.Env = env
			if out, err := probe.CombinedOutput(); err != nil {
				t.Skipf("%s can't %s: %v\n%.200s", c.program, c.library, err, out)
			}
			start := func(nodes string) string {
				addr := unused(t)
				_, port, _ := net.SplitHostPort(addr)
				file := map[string]string{"Node.js": "server.js", "Python": "server.py"}[name]
				backend := exec.CommandContext(t.Context(), c.program, "../websocket/"+file)
				backend.Env = append(env, "PORT="+port, "NODES="+nodes)
				backend.Stderr = os.Stderr
				if err := backend.Start(); err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { backend.Wait() })
				listens(t, addr)
				return addr
			}

			s := newSite(t)
			dead := "http://" + unused(t)
			unchecked := openSocket(t, start(dead), "/?token="+s.login(t).AccessToken, asAda)
			addr := start(dead + "," + s.url)
			endsWithToken(t, s, addr)
			unchecked.wantClosed("without a node", 1013)
		})
	}
}

// asAda is the header that a proxy adds after its check.
const asAda = "X-Auth-Subject: ada"

func endsWithToken(t *testing.T, s *site, addr string) {
	t.Helper()
	stays := s.login(t).AccessToken
	leaves := s.login(t).AccessToken

	refused := map[string]*socket{
		"without a token":     openSocket(t, addr, "/", asAda),
		"with an empty token": openSocket(t, addr, "/", asAda, "Authorization: Bearer"),
		"without an identity": openSocket(t, addr, "/?token="+stays),
	}
	staying := map[string]*socket{
		"in a cookie":  openSocket(t, addr, "/", asAda, "Cookie: a=b; token="+stays, "Origin: https://api"),
		"in the query": openSocket(t, addr, "/?room=1&token="+stays, asAda),
	}
	leaving := map[string]*socket{
		"in a header":          openSocket(t, addr, "/", asAda, "Authorization: Bearer "+leaves),
		"in a cookie":          openSocket(t, addr, "/", asAda, "Cookie: a=b; token="+leaves),
		"in the query":         openSocket(t, addr, "/?room=1&token="+leaves, asAda),
		"beside a valid token": openSocket(t, addr, "/?token="+leaves, asAda, "Cookie: token="+stays),
	}
	for place, socket := range leaving {
		if got := socket.say("hello"); got != "ada: hello" {
			t.Fatalf("with a token %s, the answer is %q", place, got)
		}
	}
	for what, socket := range refused {
		socket.wantClosed(what, 4401)
	}

	fetch(t, "DELETE", s.url+"/v1/session", leaves, "", nil)
	for place, socket := range leaving {
		socket.wantClosed("with a logged-out token "+place, 4401)
	}
	for place, socket := range staying {
		if got := socket.say("still here"); got != "ada: still here" {
			t.Errorf("with another session's token %s, the answer is %q", place, got)
		}
	}
}

func unused(t *testing.T) string {
	t.Helper()
	addr, err := proc.FreeAddr()
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

// socket is the client's end of a WebSocket, as far as is needed here.
type socket struct {
	t    *testing.T
	conn net.Conn
	in   *bufio.Reader
}

// openSocket connects as a proxy does.
func openSocket(t *testing.T, addr, target string, headers ...string) *socket {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(time.Minute))
	headers = append(headers, "Host: api", "Connection: Upgrade", "Upgrade: websocket", "Sec-WebSocket-Version: 13",
		"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==")
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\n%s\r\n\r\n", target, strings.Join(headers, "\r\n"))
	in := bufio.NewReader(conn)
	resp, err := http.ReadResponse(in, nil)
	if err != nil || resp.StatusCode != http.StatusSwitchingProtocols {
		t.Fatalf("%+v, %v", resp, err)
	}
	return &socket{t, conn, in}
}

func (s *socket) send(text string) {
	s.conn.Write(append([]byte{0x81, 0x80 | byte(len(text)), 0, 0, 0, 0}, text...)) // masked by zeros
}

// say sends a short text and returns the next one that comes.
func (s *socket) say(text string) string {
	s.t.Helper()
	s.send(text)
	opcode, payload := s.read()
	if opcode != 1 {
		s.t.Errorf("a frame of type %d comes", opcode)
	}
	return string(payload)
}

func (s *socket) wantClosed(what string, code uint16) {
	s.t.Helper()
	if opcode, payload := s.read(); opcode != 8 || len(payload) < 2 || binary.BigEndian.Uint16(payload) != code {
		s.t.Errorf("a socket %s gets a frame of type %d, %q; want a close frame with %d", what, opcode, payload, code)
	}
}

func (s *socket) read() (opcode byte, payload []byte) {
	s.t.Helper()
	head := make([]byte, 2)
	if _, err := io.ReadFull(s.in, head); err != nil {
		s.t.Fatal(err)
	}
	payload = make([]byte, head[1]&0x7f) // none here is longer than 125
	if _, err := io.ReadFull(s.in, payload); err != nil {
		s.t.Fatal(err)
	}
	return head[0] & 0x0f, payload
}
