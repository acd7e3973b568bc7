// Package access says who may ask for what: administrators by token, scope or
// certificate, clients of the OAuth endpoints, how often each caller may come, and
// from what address a request comes.
//
// It guarantees:
//   - Secrets are compared as digests, in a time that does not depend on them.
//   - Credentials count in the Authorization header, or where RFC 6749 has them, and
//     never in a URL.
//   - Guessing is slowed by network, counted, and logged at most once a second, and
//     keeps nobody out who was let in before.
//   - Memory for callers is bounded.
package access

import (
	"cmp"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"

	"rescind/internal/problem"
	"rescind/token"
)

// Config says who may do what. The fields of httpapi.Config of the same names say
// what each means.
type Config struct {
	AdminToken        []byte
	AdminScope        string
	Admins            []Admin
	AdminCertificates *Certificates
	Clients           []Client

	AdminRate, ClientRate, AnonymousRate float64

	TrustedProxies []netip.Prefix

	// URLs are those under which clients know this node, the most public one first.
	URLs []string

	// TokenSchemes are accepted besides Bearer for access tokens that have AdminScope.
	TokenSchemes token.Schemes

	Verifier *token.Verifier
	Once     token.Consumer // lets a client's assertion count once
	Logger   *slog.Logger   // nil: that of the rules before, or the default one
}

// Rules are a Config in force. They never change but are replaced as a whole, and a
// request keeps those with which it began.
type Rules struct {
	// Administrators are recognised: false at a listener for the public.
	Administrators bool

	admins  admins
	clients *clients // nil: none

	adminLimit, clientLimit, anonymousLimit *limit // nil: none

	trustedProxies []netip.Prefix

	urls     []string
	once     token.Consumer
	verifier *token.Verifier
	schemes  token.Schemes // of access tokens that have the scope of administrators
	log      *slog.Logger
	stats    *Stats
	signIns  *limit // by network
}

// Stats are counted while rules come and go.
type Stats struct {
	Admin, Client, Secret LimitStats // by what is limited

	RefusedAdmins atomic.Uint64 // requests without the right credentials

	refusalLogged atomic.Int64 // the second of the last line about one
}

// Attempts to sign in from one network: two a second, and five at once.
const (
	signInRate  = 2
	signInBurst = 5
)

// New returns the rules of cfg. What old, which may be nil, remembers of callers is
// kept where they stay: their use of a limit, and the secrets that were right.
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
		urls: cfg.URLs, once: cfg.Once,
		adminLimit:     old.adminLimit.changedTo(cfg.AdminRate, &old.stats.Admin),
		clientLimit:    old.clientLimit.changedTo(cfg.ClientRate, &old.stats.Client),
		anonymousLimit: old.anonymousLimit.changedTo(cfg.AnonymousRate, &old.stats.Client),
		schemes:        append(token.Schemes{"Bearer"}, cfg.TokenSchemes...),
		verifier:       cfg.Verifier, log: cmp.Or(cfg.Logger, old.log, slog.Default()), stats: old.stats,
		signIns: old.signIns,
	}, nil
}

// WithAdmins returns the rules with others for Config.Admins.
func (ru *Rules) WithAdmins(list []Admin) (*Rules, error) {
	named, err := knownAdmins(list)
	if err != nil {
		return nil, err
	}
	next := *ru
	next.admins = ru.admins.with(named)
	return &next, nil
}

// WithClients returns the rules with others for Config.Clients.
func (ru *Rules) WithClients(list []Client) (*Rules, error) {
	clients, err := newClients(list, ru.clients, ru.stats)
	if err != nil {
		return nil, err
	}
	next := *ru
	next.clients = clients
	return &next, nil
}

// Public returns the rules of a listener at which no administrator is recognised.
func (ru *Rules) Public() *Rules {
	public := *ru
	public.Administrators = false
	return &public
}

// URL returns the most public URL under which clients know this node, or "" if none is known.
func (ru *Rules) URL() string { return cmp.Or(ru.urls...) }

// URLsOf returns the URLs under which clients know the endpoint at path.
func (ru *Rules) URLsOf(path string) (all []string) {
	for _, base := range ru.urls {
		all = append(all, strings.TrimSuffix(base, "/")+path)
	}
	return all
}

// Stats are live.
func (ru *Rules) Stats() *Stats { return ru.stats }

// Open reports whether anybody may use the admin endpoints, or could once.
func (ru *Rules) Open() bool { return ru.admins.on }

// SignedIn is an administrator who has shown a token.
type SignedIn struct{ admin knownAdmin }

// Name is for the audit log.
func (s SignedIn) Name() string { return s.admin.name }

// SignIn returns whose admin token secret is. Errors are problem.ErrTooManyTries and
// problem.ErrInvalidClient.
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

// Still reports whether the token of who is still an administrator's.
func (ru *Rules) Still(who SignedIn) bool { return ru.admins.still(who.admin) }
