package guard_test

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"rescind/internal/testing/fixtures"
)

type middleware = func(http.Handler) http.Handler

// protocols are the ways in which a client reaches a real server.
var protocols = []string{"HTTP/1.0", "HTTP/1.0 with TLS", "HTTP/1.1", "HTTP/1.1 with TLS", "HTTP/2 with TLS"}

// download is what a client has got. Its status is 0 if no header has arrived.
type download struct {
	status   int
	header   http.Header
	body     string
	isBroken bool
}

func (d download) String() string {
	return fmt.Sprintf("status %d, broken %t, body %.60q", d.status, d.isBroken, d.body)
}

// serveOver starts a server, and returns a function that sends it a request.
func serveOver(t *testing.T, protocol string, h http.Handler) (send func(method, path, raw string) download) {
	server := httptest.NewUnstartedServer(h)
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.EnableHTTP2 = strings.HasPrefix(protocol, "HTTP/2")
	if strings.HasSuffix(protocol, "TLS") {
		server.TLS = quickTLS(t)
		server.StartTLS()
	} else {
		server.Start()
	}
	t.Cleanup(server.Close)

	client := server.Client()
	client.Timeout = fixtures.Patience
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	transport := client.Transport.(*http.Transport)
	transport.DisableKeepAlives = !server.EnableHTTP2 // Go repeats a request that has failed on a used connection.
	if strings.HasPrefix(protocol, "HTTP/1.0") {
		client.Transport = oldTransport{t: t, tls: transport.TLSClientConfig}
	}

	return func(method, path, raw string) download {
		r := must(http.NewRequestWithContext(t.Context(), method, server.URL+path, nil))
		r.Header.Set("Authorization", "Bearer "+raw)
		answer, err := client.Do(r)
		if err != nil {
			return download{isBroken: true}
		}
		defer answer.Body.Close()
		body, err := io.ReadAll(answer.Body)
		return download{status: answer.StatusCode, header: answer.Header, body: string(body), isBroken: err != nil}
	}
}

// quickTLS makes a handshake cheaper than with httptest's RSA key and the default key exchange.
func quickTLS(t *testing.T) *tls.Config {
	dir := t.TempDir()
	fixtures.WriteServerCertificate(t, dir, 1)
	certificate := must(tls.LoadX509KeyPair(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")))
	return &tls.Config{Certificates: []tls.Certificate{certificate}, CurvePreferences: []tls.CurveID{tls.X25519}}
}

// oldTransport speaks HTTP/1.0, as nginx does by default.
type oldTransport struct {
	t   *testing.T
	tls *tls.Config
}

func (o oldTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	conn := must(net.Dial("tcp", r.URL.Host))
	if r.URL.Scheme == "https" {
		conn = tls.Client(conn, &tls.Config{RootCAs: o.tls.RootCAs, ServerName: r.URL.Hostname()})
	}
	o.t.Cleanup(func() { conn.Close() })
	fmt.Fprintf(conn, "%s %s HTTP/1.0\r\nAuthorization: %s\r\n\r\n", r.Method, r.URL.Path, r.Header.Get("Authorization"))
	answer, err := http.ReadResponse(bufio.NewReader(conn), r)
	if err == nil && answer.Header.Get("Content-Encoding") == "gzip" {
		answer.Body, err = gzip.NewReader(answer.Body)
	}
	return answer, err
}

// recovering answers a panic as the usual middleware does, which ends a begun response cleanly.
func recovering(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		defer func() {
			if recover() != nil {
				w.WriteHeader(http.StatusInternalServerError)
			}
		}()
		next.ServeHTTP(w, r)
	})
}

// wrapping passes on the writer that wrap returns, and closes it afterwards if it can.
func wrapping(wrap func(http.ResponseWriter) http.ResponseWriter) middleware {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w = wrap(w)
			next.ServeHTTP(w, r)
			if closer, ok := w.(io.Closer); ok {
				closer.Close()
			}
		})
	}
}

// hidingWriter gives no access to the writer that it wraps.
type hidingWriter struct{ inner http.ResponseWriter }

func (w hidingWriter) Header() http.Header         { return w.inner.Header() }
func (w hidingWriter) WriteHeader(status int)      { w.inner.WriteHeader(status) }
func (w hidingWriter) Write(b []byte) (int, error) { return w.inner.Write(b) }

func (w hidingWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return http.NewResponseController(w.inner).Hijack()
}

type unwrappingWriter struct{ hidingWriter }

func (w unwrappingWriter) Unwrap() http.ResponseWriter { return w.inner }

// embeddingWriter has no method Unwrap, like most writers that log a status.
type embeddingWriter struct{ http.ResponseWriter }

// gzipWriter holds the whole response back, and then sends it as a well-formed stream.
type gzipWriter struct {
	http.ResponseWriter
	status int
	body   bytes.Buffer
}

func (w *gzipWriter) WriteHeader(status int) {
	if w.status == 0 {
		w.status = status
	}
}

func (w *gzipWriter) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.body.Write(b)
}

func (w *gzipWriter) Close() error {
	w.WriteHeader(http.StatusOK)
	w.Header().Del("Content-Length")
	w.Header().Set("Content-Encoding", "gzip")
	w.ResponseWriter.WriteHeader(w.status)
	compressed := gzip.NewWriter(w.ResponseWriter)
	w.body.WriteTo(compressed)
	return compressed.Close()
}
