// Package forwardauth answers proxies that ask about each request, before they pass it
// on, whose token it carries: nginx auth_request, Caddy forward_auth, Traefik
// ForwardAuth, HAProxy, Envoy ext_authz.
//
// It guarantees:
//   - A token that is known to be revoked is 401, and what this node can't know is 503,
//     never 401.
//   - An accepted request is answered with every header of the identity, empty where the
//     token has no such claim: what a client sent under that name can't stand in for it.
//   - What a route requires is never loosened by the client, whose own path and query
//     some proxies append.
//
// Nothing but a version that the request presents is waited for, and the body is never
// read.
package forwardauth

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"

	"rescind"
	"rescind/internal/problem"
	"rescind/token"
)

// Path is where proxies ask; what follows it is the original request's.
const Path = "/v1/check"

// Realm names the protected area in the challenges of bearer endpoints.
const Realm = "rescind"

// Config says how requests are judged. Verifier and Logger are required.
type Config struct {
	Verifier *token.Verifier
	Logger   *slog.Logger // gets the errors that clients get no words about

	// ResourceMetadata is the URL that challenges name as resource_metadata (RFC 9728
	// section 5.1). Empty means that they name none.
	ResourceMetadata string

	Settings
}

// Settings are what operators choose. The zero value takes tokens from the
// Authorization header alone and passes on the standard's claims.
type Settings struct {
	// TokenSchemes are the schemes of the Authorization header that carry a user's token. Empty means Bearer.
	TokenSchemes token.Schemes

	// TokenCookie names a cookie that may hold the token where there is no bearer
	// token, and TokenQuery a parameter of the original request's URL, for the
	// WebSocket and EventSource of browsers. A cookie counts for no request that another
	// site made a browser send, save that somebody followed a link. Empty means that
	// neither counts.
	TokenCookie, TokenQuery string

	// CertificateHeader names the header in which the proxy tells the client's
	// certificate, for tokens that are bound to one: in base64 as RFC 9440 has it, or in PEM
	// with percent-encoding, as nginx writes it. The proxy must set it in each request, or a
	// client can. Empty: no certificate is known.
	CertificateHeader string

	// Claims says by issuer which claims are passed on, by their paths, and in which
	// headers: see ValidHeader.
	Claims map[string]map[string]string
}

// Authorizer judges requests. It never changes, and is safe for concurrent use.
type Authorizer struct {
	Config
	forwarded []forwarded // headers beside the standard's, of all issuers
}

// New returns an Authorizer, or what is wrong with the headers of cfg.Claims.
func New(cfg Config) (*Authorizer, error) {
	all, err := newForwarded(cfg.Claims)
	return &Authorizer{cfg, all}, err
}

// Request is what a proxy asks about.
type Request struct {
	// Header are the original request's, as [AskedHeaders] names them; others are not
	// looked at.
	Header http.Header

	// Certificate is the client's, as Settings.CertificateHeader may hold it, or "".
	Certificate string

	// Terms returns what the route asks for, or why that can't be read. It is asked only
	// about a token that is good otherwise, that a refresh route might accept, or that is missing.
	Terms func() (Terms, error)
}

// AskedHeaders are the headers that are looked at, by their canonical names.
func AskedHeaders() []string {
	return []string{
		"Authorization", token.VersionHeader, token.MaxStalenessHeader, "Cookie", fetchSite, fetchMode,
		forwardedMethod, forwardedURI, forwardedHost, forwardedProto, dpop,
	}
}

// Authorize returns the token of a request that may pass, or nil where it has none
// and the route does without. Its answers are counted. See [Authorizer.Deny] for
// errors.
func (a *Authorizer) Authorize(ctx context.Context, r Request) (*token.Verified, error) {
	return a.Verifier.Observe(ctx, func() (*token.Verified, error) {
		return a.authorize(ctx, r.Header, r.Certificate, r.Terms)
	})
}

// authorize takes the fields of a Request one by one: in a struct, termsOf would escape to the heap with the others.
func (a *Authorizer) authorize(
	ctx context.Context, h http.Header, certificate string, termsOf func() (Terms, error),
) (*token.Verified, error) {
	raw, err := a.tokenOf(h)
	if errors.Is(err, token.ErrNoToken) {
		if terms, bad := termsOf(); bad == nil && terms.Optional {
			return nil, nil
		}
	}
	if err != nil {
		return nil, err
	}
	fresh := token.Freshness{}.Tighten(h[token.VersionHeader], h[token.MaxStalenessHeader])
	holder := holderOf(h, certificate)
	verified, err := a.Verifier.VerifyHeld(ctx, raw, fresh, holder)
	if err != nil && !errors.Is(err, token.ErrType) && !errors.Is(err, token.ErrExpired) {
		return nil, err
	}
	terms, unreadable := termsOf()
	if unreadable == nil && terms.Refresh {
		holder.Elsewhere = err == nil // then the first check has consumed the proof
		verified, err = a.Verifier.ForRefresh().VerifyHeld(ctx, raw, fresh, holder)
	}
	if err := cmp.Or(err, unreadable); err != nil {
		return nil, err
	}
	if err := terms.Check(verified); err != nil {
		return nil, err
	}
	return verified, nil
}

// ServeHTTP answers a proxy. It takes any method, because some of them repeat the
// client's, and never reads the body, which may be the client's upload.
func (a *Authorizer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	verified, err := a.Verifier.Observe(r.Context(), func() (*token.Verified, error) {
		terms := func() (Terms, error) { return TermsOf(r) }
		return a.authorize(r.Context(), r.Header, a.certificateIn(r.Header), terms)
	})
	if err != nil {
		a.Deny(r.Context(), w, err)
		return
	}
	a.Identify(w.Header(), verified)
	w.WriteHeader(http.StatusOK)
}

// Deny answers an error of Authorize: as everywhere, but not 400 for an odd token:
// nginx knows 401 and 403 for "no" and takes everything else for a failure of this
// node. A Rescind header or a parameter that can't be read is not a fault of the token,
// and does get 400.
func (a *Authorizer) Deny(ctx context.Context, w http.ResponseWriter, err error) {
	problem.SetChallenge(w.Header(), err, Realm, a.ResourceMetadata)
	kind := problem.Of(err)
	_, invalid := errors.AsType[*rescind.InvalidError](err)
	if !invalid && kind.Status == http.StatusBadRequest {
		kind = problem.Token
	}
	if kind == problem.Unexpected {
		a.Logger.LogAttrs(ctx, slog.LevelError, "request failed", slog.String("endpoint", Path), slog.Any("error", err))
	}
	w.Header().Set("Cache-Control", "no-store")
	kind.WriteError(w, err)
}

// Denial is the answer to a request that may not pass.
type Denial struct {
	Status int
	Header http.Header
	Body   []byte
}

// DenialOf returns what Deny answers, for interfaces of another kind.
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
