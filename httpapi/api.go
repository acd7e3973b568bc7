// Package httpapi is the HTTP interface of one Rescind node. The endpoints are
// implemented in one package for each kind of caller. This package configures them and
// routes requests to them.
//
// It guarantees:
//   - A token that the node knows to be revoked is always answered by 401, and
//     "cannot know right now" always by 503, never by 401: clients throw their
//     refresh token away on a 401.
//   - A receipt (201 or 200) says that the revocation is durable here and on as
//     many nodes as were asked for. 202 says that it is durable here. An endpoint without
//     a receipt answers 503 in that case.
//   - No token, secret or identifier is written to a log, a metric or a problem, except
//     the name of the administrator or client who revokes.
//   - Admin endpoints and introspection are closed unless an admin token or another
//     authorised caller is configured. Tokens are accepted only in the Authorization
//     header.
//
// Requests are bounded: 64 KiB of body, uncompressed, of the stated media type; JSON
// without unknown or duplicate members. Bulk uploads and backups are read as they arrive,
// in bounded pieces. Errors are RFC 9457 problems, except that the OAuth endpoints return
// RFC 6749 errors.
package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/httpapi/access"
	"rescind/httpapi/dashboard"
	"rescind/httpapi/diagnosis"
	"rescind/httpapi/forwardauth"
	"rescind/httpapi/metrics"
	"rescind/httpapi/oauth"
	"rescind/httpapi/provider"
	"rescind/httpapi/revoke"
	"rescind/httpapi/sessions"
	"rescind/httpapi/ssf"
	"rescind/httpapi/statuslist"
	"rescind/internal/admission"
	"rescind/internal/logout"
	"rescind/token"
	"rescind/token/issuer"
)

// Node is what the API needs of a node; *cluster.Node is one. Its methods are
// safe for concurrent use.
type Node interface {
	// Check answers from memory, without waiting.
	Check(rescind.Token) rescind.Verdict

	// Revoke returns once the revocation is durable on this node and on as
	// many others as asked for. If ctx ends after the first and before the
	// second, it returns the receipt together with rescind.ErrUnconfirmed.
	Revoke(context.Context, rescind.Revocation, rescind.Ack) (rescind.Receipt, error)

	// Consume uses up a one-time token; see cluster.Node.
	Consume(context.Context, rescind.Token, rescind.Mode) error

	Status() cluster.Status

	// Watch returns the events from the moment of the call until ctx ends or
	// the node closes.
	Watch(ctx context.Context) iter.Seq[cluster.Event]

	// Watcher tells when a token is revoked; a node that may cease to know is a
	// token.AliveWatcher.
	token.Watcher
}

// Who may use what of the API; package access describes them.
type (
	Admin             = access.Admin
	AdminCertificates = access.Certificates
	Client            = access.Client
)

// What metrics and the diagnosis show of the process.
type (
	SettingsStatus = diagnosis.Settings // what became of settings that may change while a node runs

	Certificate = diagnosis.Certificate // until when a file is good that a setting names
	RoomStats   = admission.Stats       // how much clients have taken of something, and how much there is
)

// Signer signs statements of this service; *signing.KeySet is one.
type Signer = oauth.Signer

// Config says what an API serves. Node and Verifier are required.
type Config struct {
	Node     Node
	Verifier *token.Verifier

	// Issuer stands in for an iss that a revocation leaves out. Set it where
	// exactly one issuer is configured. Empty means that iss must be stated.
	Issuer string

	// AdminToken opens the admin endpoints and introspection to whoever sends
	// it as a bearer token. nil means that they are off.
	AdminToken []byte

	// TrustedProxies are the networks whose X-Forwarded-For tells the client's
	// address for the audit log. Empty believes none.
	TrustedProxies []netip.Prefix

	// Origins are those of the web pages that may call the endpoints that are not for
	// administrators, and read their answers, as browsers send them:
	// https://app.example. Empty means that only pages of the node's own may.
	Origins []string

	// AdminScope makes an operator of whoever has an access token that Verifier
	// accepts and that grants this scope; its sub is the name in the audit log.
	// Every issuer that Verifier trusts can then make operators. Empty means
	// that access tokens open no admin endpoint.
	AdminScope string

	// AdminRate is how many requests a second one operator may make to the
	// admin endpoints, and ClientRate how many logouts and revocations may come
	// from one address; beyond that they are answered by 429. 0 means no limit.
	AdminRate, ClientRate float64

	// AnonymousRate is how many logouts, revocations and refreshes a second may come from
	// one public address by nothing but a token: at DELETE /v1/session, DELETE
	// /v1/sessions, /oauth2/revoke and /oauth2/token. It bounds no administrator and no client that
	// has authenticated, and nobody at a loopback or private address or at one of
	// TrustedProxies, behind which there may be many. 0 means no limit.
	AnonymousRate float64

	// Admins may use the admin endpoints besides the holder of AdminToken, each
	// with a token of its own.
	Admins []Admin

	// AdminCertificates makes operators by TLS client certificates, at servers whose
	// TLS settings are of ServerTLS. nil means that none counts.
	AdminCertificates *AdminCertificates

	// Clients may call the OAuth endpoints under their own name. Empty means
	// that possession of a token is enough to revoke it.
	Clients []Client

	// Providers say by issuer what it may tell of logouts and security events. Those of other
	// issuers are refused.
	Providers map[string]provider.Settings

	// EmailIsSubject takes the email address by which a security event may name
	// a subject for its sub. False refuses such events.
	EmailIsSubject bool

	// EventPolls returns what the pollers of security events have counted, for
	// metrics: of each [ssf.Poller] its Stats. nil means that there are none.
	EventPolls func() []ssf.PollStats

	// Transmitter tells receivers of security events what is revoked through this
	// API. nil means that nobody is told. Its Issuer is a URL under which clients
	// know this service. The caller closes it.
	Transmitter *ssf.Transmitter

	// Signer signs answers to introspection for callers that accept only such
	// (RFC 9701), as Name. nil means that there are none.
	Signer Signer

	// Name is the URL under which clients know this service: the issuer of what
	// Signer signs. Required with Signer.
	Name string

	// BaseURL is the URL of this node's own listener. Metadata name it where there is neither
	// Sessions nor Name. Without any of the three it serves no metadata, and no client can
	// authenticate by a key.
	BaseURL string

	// Resource is the URL of the API that this node guards. Refusals of a check then lead
	// clients to its metadata (RFC 9728). Empty means that they do not.
	Resource string

	// JWKS returns the public keys of a local issuer as a JWK Set, e.g.
	// signing.KeySet.JWKS. nil means that there are none to show.
	JWKS func() ([]byte, error)

	// StatusLists are published at Name, signed by Signer, which they require.
	// Every node of the cluster publishes the same.
	StatusLists []statuslist.List

	// StatusTTL is how long readers may keep a status list, and for how long this
	// node keeps one before it makes it anew. A node that may be further behind
	// than this publishes none. 0 means statuslist.DefaultTTL; from 1 s to 1 h.
	StatusTTL time.Duration

	// Settings returns what became of the settings that this Config was made of,
	// for metrics and GET /v1/cluster. nil means that they are fixed.
	Settings func() SettingsStatus

	// Certificates returns until when the files with certificates are good that the
	// servers go by, for metrics and what is wrong. nil means that there are none.
	Certificates func() []Certificate

	// Rooms returns what clients may take of the process, for metrics: connections and
	// the like. nil means that the servers have no such bounds.
	Rooms func() []RoomStats

	// ForwardAuth says where tokens may be in the requests that proxies ask about, and
	// which claims are passed on.
	ForwardAuth forwardauth.Settings

	// MaxLifetime is the longest lifetime of any token, as the node is
	// configured; a revocation may not reach beyond it. 0 means what the node says, or
	// 30 days where it says nothing; more than the node's is refused. A follower uses its cluster's lifetime
	// instead.
	MaxLifetime time.Duration

	// AckTimeout is how long a revocation waits for other nodes unless the
	// caller says otherwise. 0 means 2 s, and it is at most one minute.
	AckTimeout time.Duration

	// Sessions issues tokens at POST /v1/sessions and /v1/one-time-tokens, and refreshes
	// them at POST /oauth2/token. Verifier must trust it. nil means that this node issues none.
	Sessions *issuer.Issuer

	// OnlySession says which other sessions a login at POST /v1/sessions ends.
	OnlySession issuer.Only

	// MaxClaims bounds the claims that a caller adds to tokens, in bytes of JSON. 0 means
	// sessions.DefaultMaxClaims; at most sessions.MaxClaimsLimit.
	MaxClaims int

	// Issued returns what a local issuer has counted, e.g. issuer.Issuer.Stats,
	// for metrics. nil means that there is no issuer here.
	Issued func() issuer.Stats

	// NoDeprecatedMetrics leaves the deprecated names and label values out of /metrics. By default
	// they are exported beside the current ones.
	NoDeprecatedMetrics bool

	// Links are pages of the embedder's own that the dashboard leads to.
	Links []dashboard.Link

	// Version of the software, as metrics and the index show it. Empty means
	// "dev".
	Version string

	// Logger receives the audit trail and internal errors. nil means
	// slog.Default().
	Logger *slog.Logger

	// LogoutAudience, EventAudience and EventSubjects add, by issuer, to the fields of the same names in Providers.
	//
	// Deprecated: Use Providers.
	LogoutAudience, EventAudience, EventSubjects map[string][]string
}

func (c Config) withDefaults() (Config, error) {
	if c.Node == nil {
		return c, errors.New("httpapi: Config.Node is nil")
	}
	if c.Verifier == nil {
		return c, errors.New("httpapi: Config.Verifier is nil")
	}
	most := rescind.MaxLifetimeLimit
	_, following := c.Node.(token.FollowingChecker)
	if n, ok := c.Node.(token.LifetimeChecker); ok && !following {
		most = n.MaxLifetime()
		c.MaxLifetime = cmp.Or(c.MaxLifetime, most)
	}
	c.MaxLifetime = cmp.Or(c.MaxLifetime, 30*24*time.Hour)
	if c.MaxLifetime < 0 || c.MaxLifetime > most {
		return c, fmt.Errorf("httpapi: Config.MaxLifetime is %v; use at most %v", c.MaxLifetime, most)
	}
	if c.AckTimeout == 0 {
		c.AckTimeout = 2 * time.Second
	}
	if c.AckTimeout < 0 || c.AckTimeout > revoke.MaxWait {
		return c, fmt.Errorf("httpapi: Config.AckTimeout is %v; use at most %v", c.AckTimeout, revoke.MaxWait)
	}
	c.MaxClaims = cmp.Or(c.MaxClaims, sessions.DefaultMaxClaims)
	if c.MaxClaims < 0 || c.MaxClaims > sessions.MaxClaimsLimit {
		return c, fmt.Errorf("httpapi: Config.MaxClaims is %d; use at most %d", c.MaxClaims, sessions.MaxClaimsLimit)
	}
	if c.Version == "" {
		c.Version = "dev"
	}
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	return c, nil
}

// API serves one node. It starts no goroutine and needs no closing; Run is the
// caller's.
type API struct {
	cfg Config // what of it settings hold is not here
	log *slog.Logger

	changing sync.Mutex               // held while the settings are replaced
	settings atomic.Pointer[settings] // never nil

	logout  *logout.Service
	logouts sync.Map // the jti of logout tokens that are being processed
	ledger  provider.Ledger

	receivers *ssf.Endpoints // of security events

	metrics   *metrics.Metrics
	dashboard *dashboard.Dashboard
	draining  atomic.Bool
	drained   context.Context // ends with Drain
	drain     context.CancelFunc
}

// New returns the API of a node, or what is wrong with cfg.
func New(cfg Config) (*API, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	a := &API{cfg: cfg, log: cfg.Logger, logout: newLogout(cfg)}
	a.drained, a.drain = context.WithCancel(context.Background())
	a.receivers = &ssf.Endpoints{Transmitter: cfg.Transmitter, Verifier: cfg.Verifier, Drained: a.drained}
	a.dashboard = a.newDashboard()
	a.settings.Store(new(settings))
	if err := a.Reconfigure(cfg); err != nil {
		return nil, err
	}
	a.cfg.AdminToken, a.cfg.Admins, a.cfg.Clients = nil, nil, nil // the digests are enough
	a.metrics = metrics.New(metrics.Config{
		Node: cfg.Node, Draining: a.draining.Load, Version: cfg.Version, NoDeprecated: cfg.NoDeprecatedMetrics,
		Callers: a.settings.Load().access.Stats(), Providers: &a.ledger, Warnings: a.logout.Warnings.Count,
		Verifier: cfg.Verifier, Issued: cfg.Issued, EventPolls: cfg.EventPolls, Transmitter: cfg.Transmitter,
		Settings: cfg.Settings, Certificates: cfg.Certificates, Rooms: cfg.Rooms, Logger: cfg.Logger,
	})
	return a, nil
}

// Run keeps what the dashboard shows of the last minutes, and against what
// /v1/cluster judges what is wrong, until ctx ends. Without it both know the
// moment alone.
func (a *API) Run(ctx context.Context) { a.dashboard.Run(ctx) }

func newLogout(cfg Config) *logout.Service {
	s := &logout.Service{
		Node: cfg.Node, Log: cfg.Logger, AckTimeout: cfg.AckTimeout, Complete: cfg.Verifier.Complete,
		Aliases:  cfg.Verifier.Aliases,
		Warnings: &logout.Warnings{OfIssuer: cfg.Verifier.Warnings, OfSubject: cfg.Verifier.SubjectWarnings},
	}
	if cfg.Transmitter != nil {
		s.Announce = func(rev rescind.Revocation, receipt rescind.Receipt, from logout.Origin) {
			cfg.Transmitter.Announce(rev, receipt, ssf.Origin(from))
		}
	}
	return s
}
