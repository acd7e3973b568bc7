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
			env := append(os.Environ(), "NODE_PATH=/usr/share/nodejs")
			probe := exec.Command(c.program, append(c.args, c.library)...)
			probe.Env = env
			if out, err := probe.CombinedOutput(); err != nil {
				t.Skipf("%s can't %s: %v\n%.200s", c.program, c.library, err, out)
			}
			s := newSite(t)
			addr := unused(t)
			_, port, _ := net.SplitHostPort(addr)
			file := map[string]string{"Node.js": "server.js", "Python": "server.py"}[name]
			backend := exec.Command(c.program, "../websocket/"+file)
			backend.Env = append(env, "PORT="+port, "NODES=http://"+unused(t)+","+s.url)
			backend.Stderr = os.Stderr
			if err := backend.Start(); err != nil {
				t.Fatal(err)
			}
			defer backend.Wait()
			defer backend.Process.Kill()
			endsWithToken(t, s, addr)
		})
	}
}

func endsWithToken(t *testing.T, s *site, addr string) {
	t.Helper()
	stays, leaves := s.login(t).AccessToken, s.login(t).AccessToken
	one, other := openSocket(t, addr, stays), openSocket(t, addr, leaves)
	for _, socket := range []*socket{one, other} {
		if got := socket.say("hello"); got != "ada: hello" {
			t.Fatalf("over the WebSocket comes %q", got)
		}
	}
	fetch(t, "DELETE", s.url+"/v1/session", leaves, "", nil)
	if opcode, payload := other.read(); opcode != 8 || len(payload) < 2 || binary.BigEndian.Uint16(payload) != 4401 {
		t.Errorf("after the logout comes a frame of type %d, %q; want a close frame with 4401", opcode, payload)
	}
	if got := one.say("still here"); got != "ada: still here" {
		t.Errorf("over the connection of another session comes %q", got)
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

// openSocket connects as a proxy does that has checked the token of a browser's cookie.
func openSocket(t *testing.T, addr, raw string) *socket {
	t.Helper()
	var conn net.Conn
	var err error
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); { // until it listens
		if conn, err = net.DialTimeout("tcp", addr, time.Second); err == nil {
			break
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(20 * time.Second))
	fmt.Fprintf(
		conn,
		"GET / HTTP/1.1\r\nHost: api\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"+
			"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nX-Auth-Subject: ada\r\nCookie: a=b; token=%s\r\n\r\n",
		raw,
	)
	in := bufio.NewReader(conn)
	resp, err := http.ReadResponse(in, nil)
	if err != nil || resp.StatusCode != http.StatusSwitchingProtocols {
		t.Fatalf("%+v, %v", resp, err)
	}
	return &socket{t, conn, in}
}

// say sends a short text and returns the next one that comes.
func (s *socket) say(text string) string {
	s.t.Helper()
	s.conn.Write(append([]byte{0x81, 0x80 | byte(len(text)), 0, 0, 0, 0}, text...)) // masked by zeros
	opcode, payload := s.read()
	if opcode != 1 {
		s.t.Errorf("a frame of type %d comes", opcode)
	}
	return string(payload)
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
