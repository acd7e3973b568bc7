// Package access authenticates and rate-limits the callers of the HTTP API. It recognises administrators by token,
// scope or certificate, authenticates OAuth clients, and determines a request's client address.
//
// This package is not for applications, which use [rescind/guard].
//
// The package guarantees:
//   - Secrets are compared as digests, in constant time.
//   - Credentials are accepted in the Authorization header, or where RFC 6749 puts them, and never in a URL.
//   - Guessing is throttled for each network, counted, and logged at most once a second. It never locks out a
//     caller who has authenticated before. A limit for each client would let anybody lock that client out.
//   - The memory that tracks callers is bounded.
package access

import (
	"cmp"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"

	"rescind/internal/base/problem"
	"rescind/internal/base/secret"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/protocol/parties"
	"rescind/token"
)

// Config configures who may do what. Fields without a comment have the same meaning as in httpapi.Config.
type Config struct {
	secret.Redacted[*Config]

	AdminToken        []byte
	AdminScope        string
	Admins            []parties.Admin
	AdminCertificates *Certificates
	Clients           []parties.Client

	AdminRate, ClientRate, AnonymousRate float64

	TrustedProxies []netip.Prefix

	// URLs are the URLs at which clients reach this node, the most public one first.
	URLs []string

	// TokenSchemes are accepted besides Bearer for access tokens that have AdminScope.
	TokenSchemes token.Schemes

	Verifier *token.Verifier
	Once     token.Consumer // ensures that a client assertion is accepted only once
	Logger   *slog.Logger   // nil means the logger of the previous rules, or slog.Default()
}

// Rules enforce one Config. They are immutable: a change of settings creates new Rules, and a request keeps the
// Rules that it began with.
type Rules struct {
	// Administrators reports whether these rules recognise administrators. It is false on a public listener.
	Administrators bool

	admins  admins
	clients *clients // nil: none

	adminLimit, clientLimit, anonymousLimit *limit // nil: none

	trustedProxies []netip.Prefix

	urls     []string
	node     *nodeapi.Adapter // of Config.Once
	verifier *token.Verifier
	schemes  token.Schemes // of access tokens that have the scope of administrators
	log      *slog.Logger
	stats    *Stats
	signIns  *limit // by network
}

// Stats holds the counters that persist when Rules are replaced.
type Stats struct {
	Admin, Client, Secret LimitStats // the limits on administrators, addresses and secret guessing

	RefusedAdmins atomic.Uint64 // admin requests without valid credentials

	refusalLogged atomic.Int64 // the second in which a refusal was last logged
}

// These constants limit the sign-in attempts from one network: two a second, with a burst of five.
const (
	signInRate  = 2
	signInBurst = 5
)

// New returns the rules for cfg, or an error if cfg is invalid. If old is not nil, the new rules inherit its
// counters. They also inherit the state of unchanged rate limits and the cache of verified client secrets.
func New(cfg Config, old *Rules) (*Rules, error) {
	if old == nil {
		old = &Rules{stats: new(Stats), signIns: newLimit(signInRate, new(LimitStats))}
		old.signIns.burst = signInBurst
	}
	admins, err := newAdmins(cfg, &old.admins)
	if err != nil {
		return nil, err
	}
	clients, err := newClients(cfg.Clients, old.clients, old.stats)
	if err != nil {
		return nil, err
	}
	return &Rules{
		Administrators: true, admins: admins, clients: clients, trustedProxies: cfg.TrustedProxies,
		urls: cfg.URLs, node: nodeapi.Adapt(cfg.Once),
		adminLimit:     old.adminLimit.changedTo(cfg.AdminRate, &old.stats.Admin),
		clientLimit:    old.clientLimit.changedTo(cfg.ClientRate, &old.stats.Client),
		anonymousLimit: old.anonymousLimit.changedTo(cfg.AnonymousRate, &old.stats.Client),
		schemes:        append(token.Schemes{"Bearer"}, cfg.TokenSchemes...),
		verifier:       cfg.Verifier, log: cmp.Or(cfg.Logger, old.log, slog.Default()), stats: old.stats,
		signIns: old.signIns,
	}, nil
}

// Public returns a copy of the rules that recognises no administrator, for a public listener.
func (ru *Rules) Public() *Rules {
	public := *ru
	public.Administrators = false
	return &public
}

// URL returns the most public URL of this node, or "" if none is configured.
func (ru *Rules) URL() string { return cmp.Or(ru.urls...) }

// URLsOf returns every URL at which clients reach the endpoint at path.
func (ru *Rules) URLsOf(path string) (all []string) {
	for _, base := range ru.urls {
		all = append(all, strings.TrimSuffix(base, "/")+path)
	}
	return all
}

// Stats returns the live counters, not a copy.
func (ru *Rules) Stats() *Stats { return ru.stats }

// Open reports whether the admin endpoints are enabled. They stay enabled after the last administrator is removed.
func (ru *Rules) Open() bool { return ru.admins.on }

// SignedIn identifies an administrator who has presented a valid token.
type SignedIn struct{ admin knownAdmin }

// Name returns the administrator's name for the audit log.
func (s SignedIn) Name() string { return s.admin.name }

// SignIn returns the administrator whose token is secret. It returns problem.ErrTooManyTries if the client's
// network has tried too often, and problem.ErrInvalidClient if the token is wrong.
func (ru *Rules) SignIn(r *http.Request, secret string) (SignedIn, error) {
	if !ru.signIns.allow(Network(ru.Remote(r))) {
		return SignedIn{}, problem.ErrTooManyTries
	}
	admin, ok := ru.admins.find(secret)
	if !ok {
		ru.RefusedAdmin(r)
		return SignedIn{}, problem.ErrInvalidClient
	}
	return SignedIn{admin}, nil
}

// Still reports whether a signed-in administrator's token is still valid under these rules.
func (ru *Rules) Still(who SignedIn) bool { return slices.Contains(ru.admins.all, who.admin) }
