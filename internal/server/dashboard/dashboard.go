// Package dashboard serves a node's web pages. They show a live view of the cluster from this node and its current
// problems, with forms to revoke, to explain why a token is refused, and to look a user up.
//
// This package is not for applications, which use [rescind/guard].
//
// The package guarantees:
//   - Every page is complete without JavaScript. The scripts only swap in HTML that the server has rendered, and
//     keep what was typed.
//   - Pages load nothing from other sites. The Content-Security-Policy of each response restricts the browser to
//     this package's own files.
//   - The session cookie opens only these pages. The API still requires the admin token.
//   - No token is shown or stored, and an event shows a digest rather than an identifier.
//   - Nothing is revoked until the operator has seen and confirmed a summary, and a summary runs at most once.
//   - Memory is bounded: ten minutes of samples, the latest events, and a few dozen sessions and streams.
package dashboard

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/base/secret"
	"rescind/internal/server/diagnosis"
	"rescind/token"
)

// Node is the node that the dashboard shows. *cluster.Node implements it. Its methods must be safe for concurrent
// use.
type Node interface {
	Status() cluster.Status

	// Suspensions returns how many subjects are suspended.
	Suspensions() int

	// Watch yields the node's events from the time of the call until ctx ends or the node closes.
	Watch(ctx context.Context) iter.Seq[cluster.Event]
}

// Operator is an administrator who has signed in.
type Operator struct {
	Name string

	// Still reports whether the token that the operator signed in with is still valid.
	Still func() bool
}

// Config configures a [Dashboard]. A field is required unless its comment gives a meaning to nil. Links is
// optional.
type Config struct {
	Node    Node
	Version string // the software version

	// Certificates reports when the certificate files expire. nil means that there are none.
	Certificates func() []diagnosis.Certificate

	// Issuers returns the state of the identity providers. nil means that none are shown.
	Issuers func() []diagnosis.Issuer

	// RevocationWarnings returns the warnings that recent revocations got and whose causes persist. nil means none.
	RevocationWarnings func() []diagnosis.RevocationWarning

	// IssuerMismatch returns why the issuers do not match the list, or nil. The field may be nil.
	IssuerMismatch func() error

	// Draining reports whether the node is shutting down. The context Drained ends when the shutdown begins, which ends
	// the event streams.
	Draining func() bool
	Drained  context.Context

	// Admit returns the operator who has the given admin token. It returns ErrTooMany if the client has tried too
	// often.
	Admit func(r *http.Request, secret string) (Operator, error)

	// HasAdminToken reports whether text contains an administrator's token. Only the forms of operators reach it.
	HasAdminToken func(text string) bool

	// Plan returns what a form would revoke, or an error if the form is invalid. It changes nothing.
	Plan func(Form) (Plan, error)

	// Revoke carries out a plan that an operator has confirmed, as the API does. It returns ErrTooMany if the operator
	// has sent too many requests, and nothing has changed then.
	Revoke func(r *http.Request, operator string, p Plan) (Revoked, error)

	// Explain reports whether the node accepts a token, and why.
	Explain func(raw string) token.Explanation

	// ExplainRefresh is Explain for a refresh route. nil means that tokens are checked only as access tokens.
	ExplainRefresh func(raw string) token.Explanation

	// LookUp reports what the node holds against a user. An empty issuer means the only one. nil means that users
	// cannot be looked up.
	LookUp func(issuer, subject string) (s token.SubjectStatus, warnings []string, err error)

	// IssuerNames returns the issuers that the forms offer. nil means that operators type the issuer.
	IssuerNames func() []string

	// Links are further pages that every page links to, such as a playground.
	Links []Link

	// Logger records sign-ins. nil means slog.Default().
	Logger *slog.Logger
}

// Link is a link to another page of this node.
type Link struct{ Path, Name string }

// Form is the content of the revocation form: either a token, or an issuer and an identifier.
type Form struct {
	secret.Redacted[*Form]

	Scope  rescind.Scope
	Token  string // a token whose claim gives the identifier; "" if ID is set
	Issuer string // "" means the only configured issuer
	ID     string
	Ack    rescind.Ack
	Reason string // for the audit log

	Action Action    // valid only if Scope is sub
	Until  time.Time // when a suspension ends; zero means that it lasts until it is lifted
}

// Plan describes what a Form would revoke. It holds no token, because it is stored until the operator confirms it.
type Plan struct {
	Revocation rescind.Revocation
	Before     []rescind.Revocation // made before Revocation: the token's entry in a status list
	Until      time.Time            // when the revocation would expire if it were made now
	Ack        rescind.Ack
	Reason     string
	Warnings   []string // reasons why the revocation may have no effect
	ByName     bool     // The operator has typed the identifier, so it comes from no verified token.

	// Action is copied from the Form. If it is set, only the Key of the field Revocation is used, and Until is copied
	// from the Form too.
	Action Action
}

// Revoked is the receipt for a Plan. Confirmed is false if fewer nodes than requested acknowledged in time. The
// revocation is in effect either way.
type Revoked struct {
	rescind.Receipt
	Confirmed bool
}

// The functions of a Config return these errors.
var (
	ErrNoOperator = errors.New("dashboard: no administrator has this token")
	ErrTooMany    = errors.New("dashboard: too many requests")
)

// Dashboard serves the pages. [Dashboard.Run] collects the history that they show.
type Dashboard struct {
	cfg      Config
	handler  http.Handler
	sessions sessions
	history  history
	events   events
	streams  atomic.Int64

	mu       sync.Mutex // guards rendered
	rendered rendered
}

// New returns a dashboard for the node in the configuration.
func New(cfg Config) *Dashboard {
	if cfg.Logger == nil {
		cfg.Logger = slog.Default()
	}
	d := &Dashboard{cfg: cfg}
	pages := pages{
		"GET /":                          d.overview,
		"GET /dashboard":                 leadTo("/"),
		"GET /dashboard/sign-in":         leadTo("/"),
		"GET /dashboard/sign-out":        leadTo("/"),
		"POST /dashboard/sign-in":        d.signIn,
		"POST /dashboard/sign-out":       d.signOut,
		"GET " + livePath:                d.signedIn(d.live),
		"GET /dashboard/revoke":          d.signedIn(d.revokePage),
		"POST /dashboard/revoke":         d.signedIn(d.review),
		"GET /dashboard/revoke/confirm":  d.signedIn(d.confirm),
		"POST /dashboard/revoke/confirm": d.signedIn(d.confirm),
		"GET /dashboard/check":           d.signedIn(d.checkPage),
		"POST /dashboard/check":          d.signedIn(d.check),
		"GET /dashboard/user":            d.signedIn(d.userPage),
		"POST /dashboard/user":           d.signedIn(d.lookUpUser),
		"GET " + stylePath:               serveFile("style.css", "text/css; charset=utf-8"),
		"GET " + scriptPath:              serveFile("script.js", "text/javascript; charset=utf-8"),
		"GET " + formsScriptPath:         serveFile("forms.js", "text/javascript; charset=utf-8"),
	}
	d.handler = pages.guarded()
	return d
}

// ServeHTTP serves /, /dashboard and the paths below it.
func (d *Dashboard) ServeHTTP(w http.ResponseWriter, r *http.Request) { d.handler.ServeHTTP(w, r) }

// Run collects samples and events until ctx ends. Without it, the pages show no history.
func (d *Dashboard) Run(ctx context.Context) {
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { d.events.follow(ctx, d.cfg.Node) })
	tick := time.NewTicker(sampleEvery)
	defer tick.Stop()
	for {
		now := time.Now()
		st := d.cfg.Node.Status()
		d.history.take(now, st)
		d.events.compare(now, st, d.problems(st))
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// Problems returns the node's current problems.
func (d *Dashboard) Problems() []diagnosis.Problem { return d.problems(d.cfg.Node.Status()) }

func (d *Dashboard) problems(st cluster.Status) []diagnosis.Problem {
	v := diagnosis.View{Status: st, Draining: d.cfg.Draining(), Now: time.Now()}
	if d.cfg.Certificates != nil {
		v.Certificates = d.cfg.Certificates()
	}
	if d.cfg.Issuers != nil {
		v.Issuers = d.cfg.Issuers()
	}
	if d.cfg.RevocationWarnings != nil {
		v.RevocationWarnings = d.cfg.RevocationWarnings()
	}
	if d.cfg.IssuerMismatch != nil {
		v.IssuerMismatch = d.cfg.IssuerMismatch()
	}
	d.history.before(&v)
	return diagnosis.Problems(v)
}
