package proxies_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/internal/testing/fixtures"
)

// forgeries are spellings of X-Auth-Subject that some backend takes for it: CGI, PHP and
// WSGI know letters and digits alone, and some servers trim names or decode UTF-8.
func forgeries() (names []string) {
	const separators = "-_.~!#$%&'*+^`|" // what RFC 9110 allows in a name
	for _, first := range separators {
		for _, second := range separators {
			names = append(names, fmt.Sprintf("X%cAuth%cSubject", first, second))
		}
	}
	return append(
		names,
		"x-auth-subject",
		"X-AUTH-SUBJECT",
		"X_AUTH_SUBJECT",
		"X-Auth-Subject ",
		" X-Auth-Subject",
		"X-Auth-Subject\t",
		"X Auth Subject",
		"X\u2010Auth\u2010Subject",
		"X\u2011Auth-Subject",
		"X-Auth-\u017fubject",
		"\u0425-Auth-Subject",
		"X-Auth-Subject\x00",
		"X-Auth-Subject\xa0",
	)
}

// forged sends each of them through a proxy, beside a valid token, and says which arrive.
func forged(t *testing.T, p proxy, s *setup) (arrived []string, sent int) {
	t.Helper()
	backend, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { backend.Close() })
	go tellNames(backend)
	addr := strings.TrimPrefix(p.start(t, "http://"+backend.Addr().String(), s.addrs()), "http://")
	bearer := "GET / HTTP/1.1\r\nAuthorization: Bearer " + mint(t, "forger")
	passed := 0
	for _, name := range forgeries() {
		status, names := raw(t, addr, bearer+"\r\n"+name+": root")
		if sent++; status == 200 {
			passed++
		}
		if slices.ContainsFunc(names, isForged) {
			arrived = append(arrived, fmt.Sprintf("%q", name))
		}
	}
	if passed < sent/2 {
		t.Errorf("only %d of %d requests reach the backend", passed, sent)
	}
	return arrived, sent
}

// isForged reports whether a line is a header of its own with our value: one that begins
// with a blank continues the header before it.
func isForged(line string) bool {
	_, value, _ := strings.Cut(line, ":")
	return strings.TrimSpace(value) == "root"
}

// raw sends a request as it stands and returns the status and the lines of the body.
func raw(t *testing.T, addr, request string) (int, []string) {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(fixtures.Patience))
	fmt.Fprintf(conn, "%s\r\nHost: api\r\nConnection: close\r\n\r\n", request)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if os.IsTimeout(err) {
		t.Fatalf("the proxy neither answered nor closed the connection: %v", err)
	}
	if err != nil {
		return 0, nil // closed without a word: refused
	}
	body, _ := io.ReadAll(resp.Body)
	return resp.StatusCode, strings.Split(strings.TrimSpace(string(body)), "\n")
}

// tellNames is a backend that answers the lines of each request as they came. One of
// net/http would refuse names that others take.
func tellNames(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go func() {
			defer conn.Close()
			var lines strings.Builder
			for in := bufio.NewReader(conn); ; {
				line, err := in.ReadString('\n')
				if err != nil {
					return
				}
				if line = strings.TrimRight(line, "\r\n"); line == "" {
					break
				}
				fmt.Fprintln(&lines, line)
			}
			fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s",
				lines.Len(), lines.String())
		}()
	}
}
