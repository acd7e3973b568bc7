// Package forwardauth authorizes requests for reverse proxies. Before a proxy forwards a request, it asks whether
// the request's token is valid and whose it is. This works with nginx auth_request, Caddy forward_auth, Traefik
// ForwardAuth, HAProxy and Envoy ext_authz.
//
// This package is not for applications, which use [rescind/guard].
//
// The package guarantees:
//   - A token that is known to be revoked gets 401. If the node cannot tell, the answer is 503 and never 401.
//   - A revoked token refuses the request from any place that the settings name, even beside a valid token.
//   - The response to an accepted request has every identity header, empty if the token lacks the claim. A header
//     of the same name that the client sent can therefore never take its place.
//   - The client cannot weaken a route's requirements, even though some proxies append the client's path and query.
//
// A check waits only if the request presents a version that the node has not reached. It never reads the body.
package forwardauth

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/base/secret"
	"rescind/token"
)

// Path is the endpoint that proxies call. Anything after it is the path of the original request.
const Path = "/v1/check"

// Realm is the realm in the WWW-Authenticate challenges of endpoints that take a bearer token.
const Realm = "rescind"

// problemHeader repeats the problem type of a denial, for proxies such as nginx that drop the body.
const problemHeader = "Rescind-Problem"

// Config configures an [Authorizer]. Verifier and Logger are required.
type Config struct {
	Verifier *token.Verifier
	Logger   *slog.Logger // receives unexpected errors, whose details clients never see

	// ResourceMetadata is the URL that challenges give as resource_metadata (RFC 9728 section 5.1). Empty omits the
	// parameter.
	ResourceMetadata string

	// CORSOrigins are the origins that CORS admits. Over plain HTTP, their pages count as those of the same site.
	CORSOrigins []string

	Settings
}

// Settings are the options that operators configure. The zero value reads tokens only from the Authorization
// header, and forwards only the standard claims.
type Settings struct {
	// TokenSchemes are the schemes of the Authorization header that carry a user's token. Empty means Bearer.
	TokenSchemes token.Schemes

	// TokenHeaders names further headers that may hold the token, with or without one of the schemes. Naming
	// Authorization allows a token without a scheme there.
	TokenHeaders []string

	// TokenCookie names a cookie, and TokenQuery a parameter of the original URL, that may hold the token. Browsers
	// need them for WebSocket and EventSource. The cookie identifies nobody on a request or a WebSocket from another
	// site, unless the user followed a link. An empty name disables that place.
	TokenCookie, TokenQuery string

	// TrustedOrigins lists the front ends on other sites or hosts that may use the cookie in checks and logouts, such as
	// https://app.example or https://*.example.com.
	TrustedOrigins []string

	// CertificateHeader names the header in which the proxy sends the client's certificate, for certificate-bound
	// tokens. The value is base64 as in RFC 9440, or percent-encoded PEM as nginx writes it. The proxy must set the
	// header on every request, or a client could forge it. Empty means that no such header is read.
	CertificateHeader string

	// Claims selects further claims to forward. It maps an issuer and a claim's path to a header name, which must
	// satisfy [rescind/internal/base/defaults.ValidHeader].
	Claims map[string]map[string]string
}

// Authorizer decides whether requests may pass. It is immutable and safe for concurrent use.
type Authorizer struct {
	Config
	forwarded []forwarded  // the headers of Settings.Claims, for all issuers
	places    token.Places // of the requests that proxies ask about
}

// New returns an Authorizer, or an error if a header name in cfg.Claims or cfg.TokenHeaders is invalid.
func New(cfg Config) (*Authorizer, error) {
	all, err := newForwarded(cfg.Claims)
	warnOfUnlisted(cfg.Logger, all)
	a := &Authorizer{cfg, all, newPlaces(cfg.Settings, fromOriginalQuery)}
	return a, cmp.Or(err, checkTokenHeaders(cfg.TokenHeaders))
}

// Request describes the original request that a proxy asks about.
type Request struct {
	secret.Redacted[*Request]

	// Header holds the headers of the original request. Only those in [AskedHeaders] and Settings.TokenHeaders
	// affect the decision.
	Header http.Header

	// Certificate is the client's certificate in one of the formats of Settings.CertificateHeader, or "".
	Certificate string

	// Terms returns the route's requirements, or an error if they cannot be parsed. It is called only if the token
	// is missing, is otherwise valid, might be acceptable to a refresh route, or came with cookies.
	Terms func() (Terms, error)
}

// AskedHeaders returns the canonical names of the headers that a check reads under any settings.
func AskedHeaders() []string {
	return []string{
		"Authorization", token.VersionHeader, token.MaxStalenessHeader, "Cookie", fetchSite, fetchMode,
		origin, "Upgrade", "Sec-Websocket-Version", forwardedMethod, forwardedURI, forwardedHost, forwardedProto, dpop,
	}
}

// Authorize returns the verified token if the request may pass. The token is nil if the request has none and the
// route is optional. The verifier's metrics count each call. Pass an error to [Authorizer.Deny] or
// [Authorizer.DenialOf].
func (a *Authorizer) Authorize(ctx context.Context, r Request) (*token.Verified, error) {
	request := &http.Request{Header: r.Header}
	verified, err := a.Verifier.Observe(ctx, func() (*token.Verified, error) {
		return a.authorize(ctx, request, r.Certificate, r.Terms)
	})
	return verified, a.withDeadCookies(err, request, r.Terms)
}

// authorize takes the fields of a Request one by one: in a struct, termsOf would escape to the heap with the others.
func (a *Authorizer) authorize(
	ctx context.Context, r *http.Request, certificate string, termsOf func() (Terms, error),
) (*token.Verified, error) {
	h := r.Header
	fresh := token.Freshness{}.Tighten(h[token.VersionHeader], h[token.MaxStalenessHeader])
	found, err := a.forwardedPlaces().ReadUsable(r, a.usableHeaders(r))
	if errors.Is(err, token.ErrNoToken) {
		if terms, bad := termsOf(); bad == nil && terms.Optional {
			return nil, a.Verifier.VerifyOthers(ctx, found.Others, fresh)
		}
	}
	if err != nil {
		return nil, err
	}
	holder := holderOf(h, certificate)
	verified, err := a.Verifier.VerifyHeld(ctx, found.Token, fresh, holder)
	if err != nil && !errors.Is(err, token.ErrType) && !errors.Is(err, token.ErrExpired) {
		return nil, err
	}
	terms, unreadable := termsOf()
	if unreadable == nil && terms.Refresh {
		holder.Elsewhere = err == nil // then the first check has consumed the proof
		verified, err = a.Verifier.ForRefresh().VerifyHeld(ctx, found.Token, fresh, holder)
	}
	if err := cmp.Or(err, unreadable); err != nil {
		return nil, err
	}
	if err := a.Verifier.VerifyOthers(ctx, found.Others, fresh); err != nil {
		return nil, err
	}
	if err := terms.Check(verified); err != nil {
		return nil, err
	}
	return verified, nil
}

// ServeHTTP answers a proxy's check. It accepts any method, because some proxies repeat the client's. It never
// reads the body, which may be the client's upload.
func (a *Authorizer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	terms := func() (Terms, error) { return TermsOf(r) }
	verified, err := a.Verifier.Observe(r.Context(), func() (*token.Verified, error) {
		return a.authorize(r.Context(), r, a.certificateIn(r.Header), terms)
	})
	if err != nil {
		a.Deny(r.Context(), w, a.withDeadCookies(err, r, terms))
		return
	}
	a.Identify(w.Header(), verified)
	w.WriteHeader(http.StatusOK)
}

// Deny writes the response for an error from [Authorizer.Authorize]. A malformed token gets 401 rather than 400,
// because nginx treats any refusal other than 401 and 403 as a failure of this node. An invalid Rescind header or
// parameter is not the token's fault, and does get 400.
func (a *Authorizer) Deny(ctx context.Context, w http.ResponseWriter, err error) {
	problem.SetChallenge(w.Header(), err, Realm, a.ResourceMetadata)
	kind := kindOf(err)
	if kind == problem.Unexpected {
		a.Logger.LogAttrs(ctx, slog.LevelError, "request failed", slog.String("endpoint", Path), slog.Any("error", err))
	}
	if dead, ok := errors.AsType[*deadCookies](err); ok {
		maps.Copy(w.Header(), dead.header)
	}
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set(problemHeader, kind.Type())
	kind.WriteError(w, err)
}

// kindOf returns the kind of problem with which Deny answers err.
func kindOf(err error) problem.Kind {
	kind := problem.Of(err)
	_, invalid := errors.AsType[*rescind.InvalidError](err)
	if !invalid && kind.Status == http.StatusBadRequest {
		return problem.Token
	}
	return kind
}

// Denial is the HTTP response to a request that may not pass.
type Denial struct {
	Status int
	Header http.Header
	Body   []byte
}

// DenialOf returns the response that [Authorizer.Deny] would write, for use with protocols other than HTTP.
func (a *Authorizer) DenialOf(ctx context.Context, err error) Denial {
	w := &denialWriter{header: http.Header{}}
	a.Deny(ctx, w, err)
	return Denial{w.status, w.header, w.body.Bytes()}
}

// denialWriter keeps an answer.
type denialWriter struct {
	status int
	header http.Header
	body   bytes.Buffer
}

func (w *denialWriter) Header() http.Header         { return w.header }
func (w *denialWriter) WriteHeader(status int)      { w.status = status }
func (w *denialWriter) Write(b []byte) (int, error) { return w.body.Write(b) }
