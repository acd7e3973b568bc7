package httpapi_test

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"rescind/internal/server/httpapi"
	"rescind/internal/testing/apitest"
	"rescind/internal/testing/fixtures"
)

// TestAttackHandshakes: bad TLS handshakes, as many as a client likes, are a line a
// second and a counter. With a line for each, one client could write 66 GB a day.
func TestAttackHandshakes(t *testing.T) {
	r := apitest.New(t)
	front := httptest.NewUnstartedServer(http.NotFoundHandler())
	front.Config = r.API.NewServer("", http.NotFoundHandler())
	front.TLS = &tls.Config{MinVersion: tls.VersionTLS12}
	front.StartTLS()
	defer front.Close()
	const many = 500
	start := time.Now()
	for range many {
		conn, err := net.Dial("tcp", front.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(conn, "GET / HTTP/1.1\r\n\r\n")
		io.Copy(io.Discard, conn)
		conn.Close()
	}
	fixtures.Eventually(t, "every handshake is counted", func() bool {
		return strings.Contains(apitest.Scrape(t, r), "rescind_tls_handshake_errors_total 500\n")
	})
	lines := strings.Count(r.Log.String(), "TLS handshake error")
	if most := int(time.Since(start)/httpapi.ServerLogEvery) + 1; lines == 0 || lines > most {
		t.Errorf("%d lines in %v", lines, time.Since(start))
	}
}
