package token

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"rescind/internal/base/problem"
)

// Option configures [Middleware].
type Option func(*middleware)

// Realm sets the realm in WWW-Authenticate challenges. The default is "rescind".
func Realm(realm string) Option {
	realm = strings.Clone(realm)
	return func(m *middleware) { m.realm = realm }
}

// AcceptStale accepts tokens that are not known to be revoked, even if the node is stale and its policy is to
// reject them. Use it on routes where availability matters most. Revoked tokens are still rejected, and so are all
// tokens until the node is ready.
func AcceptStale() Option {
	return func(m *middleware) { m.fresh.AcceptStale = true }
}

// MaxStaleness rejects tokens with ErrStale (503) if the node may lag by more than max or its lag is unknown,
// regardless of the node's policy. Use it on routes where a missed logout is most costly. A revoked token still
// fails with ErrRevoked. A healthy node then keeps its staleness below about 500 ms, so a lower limit rejects many
// requests. 0 means no limit.
//
// Above five replicas in memory, a limit below 10 s must first speed the heartbeats up. The first such requests can
// get 503 for half a second, unless checks.max-staleness is 9 s or less.
func MaxStaleness(max time.Duration) Option {
	return func(m *middleware) { m.fresh.MaxStaleness = max }
}

// ErrorHandler sets the function that responds to rejected requests. With a guard's verifier, the default calls
// [WriteError], and logs the advice for developers. With any other verifier, the default adds that advice to the
// response, which may then name your settings.
func ErrorHandler(h func(http.ResponseWriter, *http.Request, error)) Option {
	return func(m *middleware) { m.onError = h }
}

// MapError sets a function that replaces the error of a rejected request before the [ErrorHandler] gets it.
func MapError(f func(*http.Request, error) error) Option {
	return func(m *middleware) { m.mapError = f }
}

// TokenFrom sets where to look for the token. The first place that has a token identifies the caller, and a revoked
// token in any other place refuses the request; see [Places]. The default is [Bearer], followed by
// guard.Config.TokenFrom if the verifier is a guard's. For other schemes of the Authorization header, see
// [FromAuthorization].
func TokenFrom(extractors ...Extractor) Option {
	places := Places(slices.Clone(extractors))
	return func(m *middleware) { m.places = places }
}

// Optional lets requests without a token through, and [FromContext] then returns false. A request that has a token
// is verified as usual, so a client learns that its session has ended. Options such as RequireScope do not block
// requests without a token, so the handler must check FromContext.
//
// The middleware looks for a token only where [TokenFrom] says. A token anywhere else is not checked, and its request
// passes as anonymous. If the application also reads tokens itself, for example from a cookie, it then accepts revoked
// tokens. Take the user from FromContext alone, or list every such place in TokenFrom. The verifier logs a warning
// the first time that an anonymous request seems to carry a JWT.
func Optional() Option {
	return func(m *middleware) { m.optional = true }
}

// Require rejects tokens that do not meet q. [RequireIssuer], [RequireAudience], [RequireScope] and [RequireClaim]
// are shorthands for it.
func Require(q Requirement) Option {
	q = q.And(Requirement{}) // a copy
	return func(m *middleware) { m.require = m.require.And(q) }
}

// RequireIssuer rejects tokens from any other issuer with ErrIssuer (403). Use it if the service trusts several
// issuers.
func RequireIssuer(issuer string) Option {
	return Require(Requirement{Issuer: []string{issuer}})
}

// RequireAudience rejects a token with ErrAudience (401) unless its aud contains all of the given audiences.
func RequireAudience(audience ...string) Option {
	return Require(Requirement{Audience: audience})
}

// RequireScope rejects a token with ErrScope (403) unless it has all of the given scopes.
func RequireScope(scope ...string) Option {
	return Require(Requirement{Scope: scope})
}

// RequireClaim rejects a token with ErrRequiredClaim (403) unless the claim at path equals value or is a list that
// contains value. See [ClaimValue].
func RequireClaim(path, value string) Option {
	return Require(Requirement{Claim: []ClaimValue{{strings.Clone(path), strings.Clone(value)}}})
}

// Public lets requests for the given paths, such as "/healthz", through without a token. A path must match exactly.
// Such requests are treated as described at [DangerouslySkip].
func Public(paths ...string) Option {
	paths = owned(paths)
	return DangerouslySkip(func(r *http.Request) bool { return slices.Contains(paths, r.URL.EscapedPath()) })
}

// DangerouslySkip lets a request through without any check if open returns true for it. The request's context has
// no token, even if the request carried one.
func DangerouslySkip(open func(*http.Request) bool) Option {
	return func(m *middleware) { m.open = append(m.open, open) }
}

type middleware struct {
	verifier *Verifier
	realm    string
	places   Places
	origins  []string // see TrustedOrigins
	fresh    Freshness
	require  Requirement
	purpose  purpose
	optional bool
	outlives bool // see OutliveLogout
	open     []func(*http.Request) bool
	watcher  Watcher                          // nil unless EndWithToken is set
	mapError func(*http.Request, error) error // may be nil
	onError  func(http.ResponseWriter, *http.Request, error)
}

// Middleware passes a request to the handler only if it has a token that v accepts. The handler gets the token from
// [FromContext]. Other requests go to the [ErrorHandler]: 401 if the token is missing or invalid, 403 if it
// lacks a required scope, and 503 while this node cannot decide. A 400 or 401 deletes each cookie whose token can
// never pass again.
//
// A cookie from another site authenticates no WebSocket, and no method other than GET, HEAD and OPTIONS. Such a request
// gets 403, or passes an [Optional] route as anonymous, and keeps its cookies. A WebSocket, or a request over plain
// HTTP, may count as another site's as soon as its Origin names another host. [TrustedOrigins] lists the exceptions.
//
// The context of a GET ends when its token is logged out, or about a second after the node begins to refuse checks.
// [context.Cause] then returns the error that a check would give. The handler must watch the context, and close a
// connection that it has hijacked. The context never ends for these reasons in the request's first second, and never
// for an expiry or a refresh. [OutliveLogout] turns this off, and [EndWithToken] extends it.
//
// If the context ends in this way, the handler may return early, and its client must not mistake the partial response
// for a complete one. If the response has not begun, the [ErrorHandler] answers. Otherwise Middleware breaks the
// transfer. It leaves these responses alone: an error or redirect, a body with Content-Length, an event stream, a
// hijacked connection, and the answer of a handler that has passed the request's context to a logout.
//
// A request can ask for a fresher check with [VersionHeader] and [MaxStalenessHeader]. A version delays the request
// for as long as the Checker's WaitFor blocks.
//
// Middleware panics if v is nil, so that the mistake shows at startup rather than at the first request.
func Middleware(v *Verifier, opts ...Option) func(http.Handler) http.Handler {
	if v == nil {
		panic("token: Middleware needs a Verifier, and got nil")
	}
	m := &middleware{verifier: v, realm: "rescind"}
	m.places, m.origins = v.config.Routes.TokenFrom, v.config.Routes.TrustedOrigins
	for _, o := range opts {
		o(m)
	}
	v.ExpectMaxStaleness(m.fresh.MaxStaleness)
	if m.onError == nil {
		m.onError = m.writeError
	}
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { m.serve(w, r, next) })
	}
}

func (m *middleware) serve(w http.ResponseWriter, r *http.Request, next http.Handler) {
	if slices.ContainsFunc(m.open, func(open func(*http.Request) bool) bool { return open(r) }) {
		next.ServeHTTP(w, r)
		return
	}
	usable := m.usableHeaders(w, r)
	verified, err := m.verifier.Observe(r.Context(), func() (*Verified, error) { return m.admit(r, usable) })
	if err != nil {
		mayHaveDeadCookie := Status(err) == http.StatusUnauthorized || errors.Is(err, ErrRequest)
		isCrossSite := usable != nil
		if mayHaveDeadCookie && !isCrossSite { // Another site must not be able to delete a cookie.
			m.verifier.ClearDeadCookies(w.Header(), r, m.places, m.optional)
		}
		m.refuse(w, r, err)
		return
	}
	if verified == nil {
		next.ServeHTTP(w, r)
		return
	}
	m.serveAdmitted(w, r, verified, next)
}

// writeError is the default ErrorHandler.
func (m *middleware) writeError(w http.ResponseWriter, _ *http.Request, err error) {
	logAdvice := m.verifier.config.Routes.LogAdvice
	if logAdvice == nil { // The developer would find the advice nowhere else.
		problem.Write(w, err, m.realm)
		return
	}

	logAdvice(err)
	WriteError(w, err, m.realm)
}

func (m *middleware) refuse(w http.ResponseWriter, r *http.Request, err error) {
	if m.mapError != nil {
		err = m.mapError(r, err)
	}
	m.onError(w, r, err)
}

// admit verifies the tokens of r and checks the route's requirements. It returns nil, nil for an anonymous request on
// an optional route. usable holds the only headers that may identify the caller of a cross-site request, and is nil if
// all headers may.
func (m *middleware) admit(r *http.Request, usable http.Header) (*Verified, error) {
	fresh := m.fresh.Tighten(r.Header[VersionHeader], r.Header[MaxStalenessHeader])
	found, err := m.places.ReadUsable(r, usable)
	if m.optional && errors.Is(err, ErrNoToken) {
		if len(found.Others) == 0 {
			m.verifier.WarnOfUnreadToken(r, &m.verifier.middlewareHasWarned)
		}
		return nil, m.verifier.VerifyOthers(r.Context(), found.Others, fresh)
	}
	if err != nil {
		return nil, err
	}
	verified, err := m.verifier.verifyHeld(r.Context(), found.Token, fresh, holderOf(r), m.purpose)
	if err == nil {
		err = m.verifier.VerifyOthers(r.Context(), found.Others, fresh)
	}
	if err != nil {
		return nil, err
	}
	return verified.WithOthers(found.Others), m.require.Check(verified)
}

// Bearer returns the token in the Authorization header, whose scheme must be Bearer (RFC 6750 section 2.1) or DPoP
// (RFC 9449 section 7.1). It returns ErrNoToken if the header is missing or has another scheme. It returns
// ErrRequest if there are several headers, because servers disagree on which one to use. It ignores tokens in the
// query and the body.
func Bearer(r *http.Request) (string, error) {
	return BearerOf(r.Header["Authorization"])
}

// BearerOf is like Bearer, but takes the values of the Authorization header, for example from gRPC metadata.
func BearerOf(values []string) (string, error) { return Schemes(nil).TokenOf(values) }

type contextKey struct{}

// NewContext returns a context from which FromContext and ClaimsFrom retrieve v. Use it to write middleware for
// other protocols. v must come from Verify, VerifyFresh or VerifyHeld.
func NewContext(ctx context.Context, v *Verified) context.Context {
	return context.WithValue(ctx, contextKey{}, v)
}

// FromContext returns the verified token that Middleware stored in a request's context, if there is one.
func FromContext(ctx context.Context) (*Verified, bool) {
	v, ok := ctx.Value(contextKey{}).(*Verified)
	return v, ok
}

// ClaimsFrom decodes the claims of the token that Middleware stored in ctx. It returns ErrNoToken if ctx has no
// token, and otherwise any error from [Verified.Decode].
func ClaimsFrom[T any](ctx context.Context) (claims T, err error) {
	v, ok := FromContext(ctx)
	if !ok {
		return claims, errors.Join(errors.New("token: the request did not pass the middleware"), ErrNoToken)
	}
	return claimsAs[T](v)
}

// RouteDefaults returns VerifierConfig.Routes, for a middleware of another protocol. The caller must not change the
// slices.
func (v *Verifier) RouteDefaults() RouteDefaults { return v.config.Routes }
