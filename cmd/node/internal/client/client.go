package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/pflag"

	"rescind/internal/problem"
	"rescind/internal/userfile"
)

// client talks to a running node.
type client struct {
	base  string
	admin string
	json  bool
	http  http.Client
}

// clientFlags adds the flags that every client command has.
type clientFlags struct {
	addr, adminFile, caFile *string
	certFile, keyFile       *string
	json                    *bool
}

// addClientFlags adds them for a command that talks to the first of the named
// environment variables that is set, by default http.addr.
func addClientFlags(fs *pflag.FlagSet, first ...string) clientFlags {
	return clientFlags{
		addr:      fs.String("addr", localAddr(first...), "address of the node: host:port or a URL"),
		adminFile: fs.String("admin-token-file", fromEnvironment("RESCIND_ADMIN_TOKEN_FILE"), "file with the admin token"),
		caFile: fs.String("ca-file", fromEnvironment("RESCIND_HTTP_TLS_CERT_FILE"),
			"file with CA certificates to trust in addition to the system's, in PEM"),
		certFile: fs.String("cert-file", fromEnvironment("RESCIND_CLIENT_CERT_FILE"),
			"file with an administrator's client certificate, in PEM"),
		keyFile: fs.String("key-file", fromEnvironment("RESCIND_CLIENT_KEY_FILE"), "file with the private key for "+
			"--cert-file, in PEM"),
		json: fs.Bool("json", false, "print JSON"),
	}
}

// fromEnvironment returns a variable without the carriage return or the quotes that an env file leaves in it.
func fromEnvironment(name string) string { return userfile.Value(os.Getenv(name)) }

// adminAddr is where the admin endpoints are if not at http.addr.
const adminAddr = "RESCIND_ADMIN_ADDR"

// localAddr is the node that the environment configures, reached from here.
func localAddr(first ...string) string {
	addr := "127.0.0.1:8080"
	for _, name := range append(first, "RESCIND_HTTP_ADDR") {
		if set := fromEnvironment(name); set != "" {
			addr = set
			break
		}
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return "127.0.0.1:8080"
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "127.0.0.1"
	}
	if fromEnvironment("RESCIND_HTTP_TLS_CERT_FILE") != "" {
		return "https://" + net.JoinHostPort(host, port)
	}
	return net.JoinHostPort(host, port)
}

func (f clientFlags) client() (*client, error) {
	base := userfile.Value(*f.addr)
	if !strings.Contains(base, "://") {
		base = "http://" + base
	}
	if u, err := url.Parse(base); err != nil || u.Host == "" {
		return nil, usage("--addr is %q; use host:port or a URL", *f.addr)
	}
	c := &client{
		base: strings.TrimSuffix(base, "/"), json: *f.json,
		http: http.Client{Timeout: 70 * time.Second, CheckRedirect: noRedirect},
	}
	settings, err := f.tls()
	if err != nil {
		return nil, err
	}
	c.http.Transport = &http.Transport{TLSClientConfig: settings, ForceAttemptHTTP2: true}
	if *f.adminFile != "" {
		b, err := userfile.ReadText(*f.adminFile, maxInput)
		if err != nil {
			return nil, usage("--admin-token-file: %v", userfile.Redact(err))
		}
		c.admin = userfile.Credential(string(b))
		if strings.ContainsFunc(c.admin, unicode.IsControl) {
			return nil, usage("--admin-token-file: the file must hold one token on one line")
		}
	}
	return c, nil
}

// tls returns whom to trust, and the certificate to show.
func (f clientFlags) tls() (*tls.Config, error) {
	c := new(tls.Config)
	if *f.caFile != "" {
		roots, err := trust(*f.caFile)
		if err != nil {
			return nil, usage("--ca-file: %v", err)
		}
		c.RootCAs = roots
	}
	if (*f.certFile == "") != (*f.keyFile == "") {
		return nil, usage("set both --cert-file and --key-file, or neither")
	}
	if *f.certFile != "" {
		pair, err := userfile.KeyPair(*f.certFile, *f.keyFile)
		if err != nil {
			return nil, usage("--cert-file, --key-file: %v", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

func trust(caFile string) (*x509.CertPool, error) {
	pem, err := userfile.ReadPEM(caFile, maxPEM)
	if err != nil {
		return nil, err
	}
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	if !roots.AppendCertsFromPEM(pem) {
		return nil, fmt.Errorf("%s holds no certificate in PEM", caFile)
	}
	return roots, nil
}

// do sends a request with a bearer token and returns the status and the body.
func (c *client) do(ctx context.Context, method, path, bearer string, body any) (int, []byte, error) {
	status, _, answer, err := c.exchange(ctx, method, path, bearer, body)
	return status, answer, err
}

// noRedirect: no node redirects, and a page to log in at is not an answer of one.
func noRedirect(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

// exchange is do that returns the headers, too.
func (c *client) exchange(ctx context.Context, method, path, bearer string, body any) (
	int, http.Header, []byte, error,
) {
	var content io.Reader
	mediaType := ""
	if body != nil {
		b, err := json.Marshal(body)
		if err != nil {
			return 0, nil, nil, fmt.Errorf("encode the request: %w", err)
		}
		content, mediaType = bytes.NewReader(b), "application/json"
	}
	resp, err := c.send(ctx, method, path, bearer, content, mediaType)
	if err != nil {
		return 0, nil, nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, 16<<20))
	if err != nil {
		return 0, nil, nil, &exitError{exitUnreachable, fmt.Errorf("read the node's answer: %w", err)}
	}
	if c.wantsTLS(resp, answer) {
		return 0, nil, nil, errWantsTLS
	}
	return resp.StatusCode, resp.Header, answer, nil
}

// stream sends a request of the operator's whose answer is read as it comes,
// however long that takes. The caller closes it.
func (c *client) stream(
	ctx context.Context, method, path string, body io.Reader, mediaType string,
) (io.ReadCloser, error) {
	c.http.Timeout = 0
	resp, err := c.send(ctx, method, path, c.admin, body, mediaType)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK {
		defer resp.Body.Close()
		answer, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<16))
		if c.wantsTLS(resp, answer) {
			return nil, errWantsTLS
		}
		return nil, problemOf(resp.StatusCode, answer)
	}
	return resp.Body, nil
}

// send sends a request. The caller closes the body of the answer.
func (c *client) send(
	ctx context.Context,
	method, path, bearer string,
	body io.Reader,
	mediaType string,
) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, body)
	if err != nil {
		return nil, usage("%v", err)
	}
	if mediaType != "" {
		req.Header.Set("Content-Type", mediaType)
	}
	if bearer != "" {
		req.Header.Set("Authorization", "Bearer "+bearer)
	}
	resp, err := c.http.Do(req)
	if err != nil && strings.Contains(err.Error(), "server gave HTTP response to HTTPS client") {
		return nil, usage("the node does not use TLS at this address; use --addr http://HOST:PORT")
	}
	if err != nil {
		return nil, &exitError{exitUnreachable, fmt.Errorf("reach the node: %w", err)}
	}
	if accident := userfile.Accident(bearer); accident != "" && resp.StatusCode == http.StatusUnauthorized {
		resp.Body.Close()
		return nil, fmt.Errorf("the node answers 401, and the token has %s; correct the token's file", accident)
	}
	return resp, nil
}

var errWantsTLS = usage("the node uses TLS at this address; use --addr https://HOST:PORT, and --ca-file if a " +
	"private CA issued its certificate")

// wantsTLS reports whether answer is what web servers say in plain text to a client that
// does not speak TLS. A node's own refusals are JSON.
func (c *client) wantsTLS(resp *http.Response, answer []byte) bool {
	return resp.StatusCode == http.StatusBadRequest && strings.HasPrefix(c.base, "http://") &&
		!strings.Contains(resp.Header.Get("Content-Type"), "json") && bytes.Contains(answer, []byte("HTTPS"))
}

// problemOf makes an error of a refusal.
func problemOf(status int, answer []byte) error {
	var p struct{ Type, Title, Detail string }
	_ = decodeAnswer(answer, &p) // what is not a problem+json has neither
	err := fmt.Errorf("the node answers %d: %s", status, cmp.Or(p.Detail, p.Title, http.StatusText(status)))
	if p.Type == problem.Pending.Type() || p.Type == problem.NotConfirmed.Type() {
		return &exitError{exitUnconfirmed, err}
	}
	return err
}

// print writes v as JSON or the words for people.
func (c *client) print(w io.Writer, v any, words string) {
	if c.json {
		_ = json.NewEncoder(w).Encode(v)
		return
	}
	fmt.Fprintln(w, words)
}
