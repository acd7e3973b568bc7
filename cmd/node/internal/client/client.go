package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"time"
	"unicode"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"rescind/internal/base/problem"
	"rescind/internal/base/userfile"
)

// apiClient calls the HTTP API of a running node.
type apiClient struct {
	base  string
	admin string
	json  bool
	http  http.Client
}

// clientFlags are the flags of every command that talks to a node.
type clientFlags struct {
	addr, adminFile, caFile *string
	certFile, keyFile       *string
	json                    *bool

	isProbe bool // The command sends no token.
}

// addClientFlags adds those flags to fs. The default of --addr is localAddr(first...).
func addClientFlags(fs *pflag.FlagSet, first ...string) clientFlags {
	return clientFlags{
		addr:      fs.String("addr", localAddr(first...), "address of the node: a URL, or host:port on this machine"),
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

// adminAddr names the variable with the address of the admin endpoints, if they have their own listener.
const adminAddr = "RESCIND_ADMIN_ADDR"

// httpAddr names the variable with the address of the other endpoints. An embedded replica has only adminAddr.
const httpAddr = "RESCIND_HTTP_ADDR"

// localAddr returns the address at which this machine reaches the node that the environment configures. The first
// variable that is set wins, of first and then RESCIND_HTTP_ADDR.
func localAddr(first ...string) string {
	addr := "127.0.0.1:8080"
	for _, name := range append(first, httpAddr) {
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

// action is like [Action] for a command that has nothing to check before it creates its client.
func (f clientFlags) action(run func(*apiClient, context.Context, Env) error) func(*cobra.Command, []string) error {
	return Action(func(ctx context.Context, e Env) error {
		c, err := f.newClient()
		if err != nil {
			return err
		}
		return run(c, ctx, e)
	})
}

func (f clientFlags) newClient() (*apiClient, error) {
	base, err := baseURL(*f.addr, !f.isProbe)
	if err != nil {
		return nil, err
	}
	c := &apiClient{
		base: base, json: *f.json,
		http: http.Client{Timeout: 70 * time.Second, CheckRedirect: noRedirect},
	}
	settings, err := f.tls()
	if err != nil {
		return nil, err
	}
	c.http.Transport = &http.Transport{TLSClientConfig: settings, ForceAttemptHTTP2: true}
	if *f.adminFile != "" {
		b, err := userfile.ReadText(*f.adminFile, MaxInput)
		if err != nil {
			return nil, Usage("--admin-token-file: %v", userfile.Redact(err))
		}
		c.admin = userfile.Credential(string(b))
		if strings.ContainsFunc(c.admin, unicode.IsControl) {
			return nil, Usage("--admin-token-file: the file must hold one token on one line")
		}
	}
	return c, nil
}

// isAdminTokenIn reports whether text contains the token of --admin-token-file. It is for a command that can do without
// that file, so it ignores a file that cannot be read.
func (f clientFlags) isAdminTokenIn(text string) bool {
	content, err := userfile.ReadText(*f.adminFile, MaxInput)
	admin := userfile.Credential(string(content))
	return err == nil && admin != "" && strings.Contains(text, admin)
}

// tls returns the CAs to trust and the client certificate to present.
func (f clientFlags) tls() (*tls.Config, error) {
	c := new(tls.Config)
	if *f.caFile != "" {
		roots, err := userfile.RootsBesideSystem(*f.caFile)
		if err != nil {
			return nil, Usage("--ca-file: %v", err)
		}
		c.RootCAs = roots
	}
	if (*f.certFile == "") != (*f.keyFile == "") {
		return nil, Usage("set both --cert-file and --key-file, or neither")
	}
	if *f.certFile != "" {
		pair, err := userfile.KeyPair(*f.certFile, *f.keyFile)
		if err != nil {
			return nil, Usage("--cert-file, --key-file: %v", err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

// response is a node's answer with its whole body.
type response struct {
	status int
	header http.Header
	body   []byte

	isFromDatabase bool // The command has carried out the request itself, in a database.
}

// decode decodes the body into view, as decodeResponse does.
func (r response) decode(view any) error {
	if err := decodeResponse(r.body, view); err != nil {
		return fmt.Errorf("read the node's answer: %w", err)
	}
	return nil
}

// printJSON prints the body on one line.
func (r response) printJSON(w io.Writer) error {
	_, err := fmt.Fprintf(w, "%s\n", sanitizeJSON(bytes.TrimSpace(r.body)))
	return err
}

// ask sends a request with the admin token, and decodes the answer into view. Any status but 200 is an error.
func (c *apiClient) ask(ctx context.Context, method, path string, body, view any) (response, error) {
	answer, err := c.do(ctx, method, path, c.admin, body)
	if err != nil {
		return answer, err
	}
	if answer.status != http.StatusOK {
		return answer, answer.problem()
	}
	return answer, answer.decode(view)
}

// noRedirect keeps the client from following redirects. A node never redirects, and a proxy's login page must not pass
// for its response.
func noRedirect(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

// do sends a request with a bearer token, and with body as JSON unless it is nil.
func (c *apiClient) do(ctx context.Context, method, path, bearer string, body any) (response, error) {
	var content io.Reader
	mediaType := ""
	if body != nil {
		b, err := json.Marshal(body)
		if err != nil {
			return response{}, fmt.Errorf("encode the request: %w", err)
		}
		content, mediaType = bytes.NewReader(b), "application/json"
	}
	resp, err := c.send(ctx, method, path, bearer, content, mediaType)
	if err != nil {
		return response{}, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, 16<<20))
	if err != nil {
		return response{}, &ExitError{ExitUnreachable, fmt.Errorf("read the node's answer: %w", err)}
	}
	if c.wantsTLS(resp, answer) {
		return response{}, errWantsTLS
	}
	return response{status: resp.StatusCode, header: resp.Header, body: answer}, nil
}

// stream sends a request with the admin token and no timeout, and returns the body of a 200 response. The caller closes
// it.
func (c *apiClient) stream(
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
		return nil, response{status: resp.StatusCode, header: resp.Header, body: answer}.problem()
	}
	return resp.Body, nil
}

// send sends a request. The caller closes the body of the answer.
func (c *apiClient) send(
	ctx context.Context,
	method, path, bearer string,
	body io.Reader,
	mediaType string,
) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, c.base+path, body)
	if err != nil {
		return nil, Usage("%v", err)
	}
	if mediaType != "" {
		req.Header.Set("Content-Type", mediaType)
	}
	if bearer != "" {
		req.Header.Set("Authorization", "Bearer "+bearer)
	}
	resp, err := c.http.Do(req)
	if err != nil && strings.Contains(err.Error(), "server gave HTTP response to HTTPS client") {
		return nil, Usage("the node does not use TLS at this address; use --addr http://HOST:PORT")
	}
	if err != nil {
		return nil, &ExitError{ExitUnreachable, fmt.Errorf("reach the node: %w", err)}
	}
	if accident := userfile.Accident(bearer); accident != "" && resp.StatusCode == http.StatusUnauthorized {
		resp.Body.Close()
		return nil, fmt.Errorf("the node answers 401, and the token has %s; correct the token's file", accident)
	}
	needsAdmin := strings.HasPrefix(path, "/v1/") && !strings.HasPrefix(path, "/v1/check")
	if resp.StatusCode == http.StatusUnauthorized && needsAdmin {
		resp.Body.Close()
		return nil, errNotAdmin(bearer)
	}
	return resp, nil
}

// errNotAdmin explains a 401 to a request with the admin token, which may be empty. The node's own text names a header,
// which the user of a command does not write.
func errNotAdmin(token string) error {
	if token == "" {
		return errors.New("the node answers 401: this command needs the admin token; name its file with " +
			"--admin-token-file or RESCIND_ADMIN_TOKEN_FILE, or use an administrator's --cert-file")
	}
	return errors.New("the node answers 401: it does not accept the admin token in --admin-token-file " +
		"(or RESCIND_ADMIN_TOKEN_FILE)")
}

var errWantsTLS = Usage("the node uses TLS at this address; use --addr https://HOST:PORT, and --ca-file if a " +
	"private CA issued its certificate")

// wantsTLS reports whether answer is a web server's plain-text reply to a client that does not use TLS. A node's own
// errors are JSON.
func (c *apiClient) wantsTLS(resp *http.Response, answer []byte) bool {
	return resp.StatusCode == http.StatusBadRequest && strings.HasPrefix(c.base, "http://") &&
		!strings.Contains(resp.Header.Get("Content-Type"), "json") && bytes.Contains(answer, []byte("HTTPS"))
}

// problem converts an error response to an error.
func (r response) problem() error {
	var p struct{ Type, Title, Detail string }
	_ = decodeResponse(r.body, &p) // A body that is not problem+json leaves the fields empty.
	err := fmt.Errorf("the node answers %d: %s", r.status, cmp.Or(p.Detail, p.Title, http.StatusText(r.status)))
	if p.Type == problem.Pending.Type() || p.Type == problem.NotConfirmed.Type() {
		return &ExitError{ExitUnconfirmed, err}
	}
	return err
}
