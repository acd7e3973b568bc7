// Package remote asks the nodes of a running cluster by HTTP.
package remote

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"rescind"
	"rescind/internal/testing/proc"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// Node is a node of a running cluster, reached by HTTP. It is safe for concurrent use.
type Node struct {
	URL       string // without a slash at the end
	Client    *http.Client
	Admin     string        // never printed
	AckWithin time.Duration // how long the node waits for acknowledgements; 0: its default
}

// maxAnswer bounds what is read of an answer.
const maxAnswer = 4 << 20

// IdleTimeout is how long an unused connection is kept. A busy client dials spare ones, and a node closes those
// that bring no request within five seconds. A POST that takes one just then fails, and is not repeated.
const IdleTimeout = 3 * time.Second

// At returns the node at a host:port. It keeps as many connections as an open loop can need, and no more than a
// process may open.
func At(addr, admin string) *Node {
	transport := &http.Transport{MaxIdleConnsPerHost: 512, MaxConnsPerHost: 512, IdleConnTimeout: IdleTimeout}
	return &Node{URL: "http://" + addr, Client: &http.Client{Transport: transport}, Admin: admin}
}

// Access is what it takes to measure a running cluster. Flags explains the fields.
type Access struct{ AdminTokenFile, CAFile, KeyFile, Issuer, Audience string }

// Flags adds a flag for each field.
func (a *Access) Flags(fs *flag.FlagSet) {
	fs.StringVar(&a.AdminTokenFile, "admin-token-file", "", "with URLs: `file` with the cluster's admin token")
	fs.StringVar(&a.CAFile, "ca-file", "", "with URLs: `file` with certificates to trust besides the system's, in PEM")
	fs.StringVar(&a.KeyFile, "signing-key-file", "",
		"with URLs: `file` with the private keys of a trusted issuer, such as issuer.jwks of 'rescind keys generate'")
	fs.StringVar(&a.Issuer, "issuer", a.Issuer, "with URLs: the iss of the tokens")
	fs.StringVar(&a.Audience, "audience", "", "with URLs: the aud of the tokens")
}

// NewIssuer returns an issuer that signs here and revokes at the node.
func (a Access) NewIssuer(n *Node, lifetime time.Duration) (*issuer.Issuer, error) {
	if a.KeyFile == "" || a.Issuer == "" {
		return nil, errors.New("tokens that the cluster trusts are made here: give --signing-key-file and --issuer")
	}
	keys, err := signing.Load(a.KeyFile)
	if err != nil {
		return nil, fmt.Errorf("load --signing-key-file: %w", err)
	}
	cfg := issuer.Config{Issuer: a.Issuer, Keys: keys, AccessLifetime: lifetime, Checker: unaware{}, Revoker: n}
	cfg.Logger = slog.New(slog.DiscardHandler)
	if a.Audience != "" {
		cfg.Audience = []string{a.Audience}
	}
	return issuer.New(cfg)
}

// unaware knows of no revocation: what a measurement has logged out it does not refresh.
type unaware struct{}

func (unaware) Check(rescind.Token) rescind.Verdict { return rescind.Valid }

// Nodes reads a list of URLs, separated by commas.
func (a Access) Nodes(list string) ([]*Node, error) {
	if a.AdminTokenFile == "" {
		return nil, errors.New("name the file of the cluster's admin token by --admin-token-file")
	}
	admin, err := os.ReadFile(a.AdminTokenFile)
	if err != nil {
		return nil, fmt.Errorf("read the admin token: %w", err)
	}
	client, err := remoteClient(a.CAFile)
	if err != nil {
		return nil, err
	}
	var nodes []*Node
	for text := range strings.SplitSeq(list, ",") {
		u, err := url.Parse(strings.TrimSpace(text))
		if err != nil || u.Host == "" || u.User != nil || u.Scheme != "http" && u.Scheme != "https" {
			return nil, errors.New("nodes: each URL is http://host:port or https://host:port, without a user")
		}
		base := strings.TrimSuffix(u.String(), "/")
		nodes = append(nodes, &Node{URL: base, Client: client, Admin: strings.TrimSpace(string(admin))})
	}
	if len(nodes) < 2 || len(nodes) > 100 {
		return nil, errors.New("nodes: give the URLs of 2 to 100 nodes, each by itself and not by a load balancer")
	}
	return nodes, nil
}

// remoteClient keeps a connection open for each call under way, so that none
// pays for a handshake while it is measured.
func remoteClient(caFile string) (*http.Client, error) {
	t := &http.Transport{MaxIdleConnsPerHost: 1024, IdleConnTimeout: IdleTimeout, DisableCompression: true}
	if caFile != "" {
		pem, err := os.ReadFile(caFile)
		if err != nil {
			return nil, fmt.Errorf("read --ca-file: %w", err)
		}
		roots, err := x509.SystemCertPool()
		if err != nil {
			roots = x509.NewCertPool()
		}
		if !roots.AppendCertsFromPEM(pem) {
			return nil, errors.New("--ca-file holds no certificate in PEM")
		}
		t.TLSClientConfig = &tls.Config{RootCAs: roots}
	}
	// A redirect would take the admin token elsewhere.
	noRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &http.Client{Transport: t, CheckRedirect: noRedirect}, nil
}

// Do sends a request, with a body unless it is empty: JSON if it is an object, else a form. A successful answer is
// decoded into out, unless that is nil, or copied if it is an io.Writer. The status is 0 if there was no answer.
func (n *Node) Do(ctx context.Context, method, path, bearer, body string, out any) (status int, err error) {
	req, err := http.NewRequestWithContext(ctx, method, n.URL+path, strings.NewReader(body))
	if err != nil {
		return 0, err
	}
	req.Header.Set("Authorization", "Bearer "+bearer)
	if strings.HasPrefix(body, "{") {
		req.Header.Set("Content-Type", "application/json")
	} else if body != "" {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	resp, err := n.Client.Do(req)
	if err != nil {
		return 0, err
	}
	if w, raw := out.(io.Writer); raw {
		_, err = io.Copy(w, io.LimitReader(resp.Body, maxAnswer))
	} else if out != nil && resp.StatusCode < 300 {
		err = json.NewDecoder(io.LimitReader(resp.Body, maxAnswer)).Decode(out)
	}
	return resp.StatusCode, errors.Join(err, proc.Drain(resp))
}

// Administer is Do with the admin token. Any status but a success is an error.
func (n *Node) Administer(ctx context.Context, method, path, body string, out any) error {
	status, err := n.Do(ctx, method, path, n.Admin, body, out)
	switch {
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return fmt.Errorf("%s does not accept the admin token (%d)", n.URL, status)
	case status >= 300:
		return fmt.Errorf("%s answers %s %s with %d", n.URL, method, path, status)
	}
	return err
}

// Member is what a node says of itself or of another.
type Member struct {
	Name, State string
	StalenessMS *float64 `json:"staleness_ms"` // nil: not known
}

// Status is what GET /v1/cluster says, as far as it is used here.
type Status struct {
	Member
	Version string
	Ready   bool
	Members []Member

	Transports []struct {
		Name     string
		First    float64
		Sent     float64 `json:"sent_bytes"`
		Received float64 `json:"received_bytes"`
	} `json:"carriers"`
}

// Status asks the node what it knows of its cluster.
func (n *Node) Status(ctx context.Context) (s Status, err error) {
	err = n.Administer(ctx, http.MethodGet, "/v1/cluster", "", &s)
	return s, err
}

// Formed returns a test of whether the node is ready, in a cluster of so many, and knows how far it may be behind.
func (n *Node) Formed(nodes int) func(context.Context) bool {
	return func(ctx context.Context) bool {
		s, err := n.Status(ctx)
		return err == nil && s.Ready && s.StalenessMS != nil && len(s.Members) >= nodes-1
	}
}

// Metric returns the value of a metric that has no labels.
func (n *Node) Metric(ctx context.Context, name string) (value float64, err error) {
	var text strings.Builder
	if err := n.Administer(ctx, http.MethodGet, "/metrics", "", &text); err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(text.String(), "\n"+name+" ")
	if _, err := fmt.Sscan(rest, &value); err != nil {
		return 0, fmt.Errorf("read %s at %s: %w", name, n.URL, err)
	}
	return value, nil
}

// Revoke is part of token.Revoker. The receipt says only who has acknowledged; too few are not an error.
func (n *Node) Revoke(ctx context.Context, rev rescind.Revocation, ack rescind.Ack) (r rescind.Receipt, err error) {
	body, err := json.Marshal(struct {
		Scope        string    `json:"scope"`
		Issuer       string    `json:"iss,omitzero"`
		ID           string    `json:"id"`
		IssuedBefore time.Time `json:"issued_before,omitzero"`
		ExpiresAt    time.Time `json:"expires_at,omitzero"`
		Reason       string    `json:"reason"`
	}{rev.Scope.String(), rev.Issuer, rev.ID, rev.IssuedBefore, rev.ExpiresAt, "bench"})
	if err != nil {
		return r, err
	}
	query := url.Values{}
	if ack != rescind.AckDefault {
		query.Set("ack", ack.String())
	}
	if n.AckWithin > 0 {
		query.Set("timeout", n.AckWithin.String())
	}
	var answer struct {
		Acknowledged []struct {
			Node string
			MS   float64
		}
	}
	err = n.Administer(ctx, http.MethodPost, "/v1/revocations?"+query.Encode(), string(body), &answer)
	for _, a := range answer.Acknowledged {
		r.Acknowledged = append(r.Acknowledged, rescind.NodeAck{Node: a.Node, After: time.Duration(a.MS * 1e6)})
	}
	return r, err
}

// Check asks the node about a token. An answer that neither accepts nor refuses it is an error.
func (n *Node) Check(ctx context.Context, raw string) (refused bool, err error) {
	status, err := n.Do(ctx, http.MethodGet, "/v1/check", raw, "", nil)
	if err == nil && status != http.StatusOK && status != http.StatusUnauthorized {
		err = fmt.Errorf("%s answers a check with %d", n.URL, status)
	}
	return status == http.StatusUnauthorized, err
}
