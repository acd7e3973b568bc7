package tokengrpc

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"

	"rescind/internal/network/crosssite"
	"rescind/token"
)

// Option configures an interceptor.
type Option func(*guard)

// AcceptStale accepts tokens that are not known to be revoked, even if the node is stale and its policy is to
// reject them, like [token.AcceptStale]. Revoked tokens are still rejected, and so are all tokens until the node is
// ready.
func AcceptStale() Option {
	return func(g *guard) { g.fresh.AcceptStale = true }
}

// MaxStaleness rejects tokens with codes.Unavailable if the node may lag by more than max or its lag is unknown,
// like [token.MaxStaleness]. 0 means no limit.
func MaxStaleness(max time.Duration) Option {
	return func(g *guard) { g.fresh.MaxStaleness = max }
}

// Require rejects tokens that do not meet q. The code is codes.Unauthenticated for a wrong audience, and
// codes.PermissionDenied for a wrong issuer or a missing scope or claim.
func Require(q token.Requirement) Option {
	q = q.And(token.Requirement{}) // a copy
	return func(g *guard) { g.require = g.require.And(q) }
}

// EndWithToken ends a stream when a check of its token would stop passing, even if the stream is idle; see
// [token.UntilRevoked]. The stream's context is cancelled, and the client gets codes.Unauthenticated, or
// codes.Unavailable if the node cannot decide. w is usually the Checker. EndWithToken panics if w is nil.
func EndWithToken(w token.Watcher) Option {
	if w == nil {
		panic("tokengrpc: EndWithToken needs a Watcher, and got nil")
	}
	if a, ok := w.(token.AliveWatcher); ok {
		a.Alive() // a nil node panics now, not at the first call
	}
	return func(g *guard) { g.watcher = w }
}

// Public lets calls of the given methods through without a token, and ignores any token that they carry. Use full
// method names, such as "/grpc.health.v1.Health/Check".
func Public(methods ...string) Option {
	kept := make([]string, len(methods))
	for i, m := range methods {
		kept[i] = strings.Clone(m)
	}
	return DangerouslySkip(func(_ context.Context, method string) bool { return slices.Contains(kept, method) })
}

// DangerouslySkip lets a call through without any check if open returns true for it, like [token.DangerouslySkip].
func DangerouslySkip(open func(ctx context.Context, method string) bool) Option {
	return func(g *guard) { g.open = append(g.open, open) }
}

// Optional lets calls without a token pass, and warns of a token that it does not read, as token.Optional does.
func Optional() Option {
	return func(g *guard) { g.optional = true }
}

// RequireIssuer is Require for the token's issuer.
func RequireIssuer(issuer string) Option { return Require(token.Requirement{Issuer: []string{issuer}}) }

// RequireAudience is Require for these audiences.
func RequireAudience(audience ...string) Option {
	return Require(token.Requirement{Audience: audience})
}

// RequireScope is Require for these scopes.
func RequireScope(scope ...string) Option { return Require(token.Requirement{Scope: scope}) }

// RequireClaim is Require for one token.ClaimValue.
func RequireClaim(path, value string) Option {
	return Require(token.Requirement{Claim: []token.ClaimValue{{Path: strings.Clone(path), Value: strings.Clone(value)}}})
}

// TokenFrom sets where to look for the token, like [token.TokenFrom]. The extractors see the call's metadata as the
// headers of a request.
func TokenFrom(extractors ...token.Extractor) Option {
	places := token.Places(slices.Clone(extractors))
	return func(g *guard) { g.places = places }
}

// TrustedOrigins lists the front ends on other sites whose gRPC-Web calls a cookie may authenticate, like
// [token.TrustedOrigins].
func TrustedOrigins(origins ...string) Option {
	if err := crosssite.CheckEntries("TrustedOrigins", origins); err != nil {
		panic("tokengrpc: " + err.Error())
	}
	origins = slices.Clone(origins)
	return func(g *guard) { g.origins = origins }
}

// extract returns the tokens of a call.
func (g *guard) extract(ctx context.Context) (token.Presented, error) {
	if len(g.places) > 0 {
		r := requestOf(ctx)
		return g.places.ReadUsable(r, crosssite.Policy{Trusted: g.origins}.Usable(r, http.MethodPost))
	}
	raw, err := token.BearerOf(metadata.ValueFromIncomingContext(ctx, "authorization")) // This copies no other metadata.
	return token.Presented{Token: raw}, err
}

// requestOf returns a request whose headers are the metadata of a call.
func requestOf(ctx context.Context) *http.Request {
	md, _ := metadata.FromIncomingContext(ctx)
	r := &http.Request{URL: new(url.URL), Header: make(http.Header, len(md))}
	for name, values := range md {
		r.Header[http.CanonicalHeaderKey(name)] = values
	}
	r.Host = r.Header.Get(":authority")
	return r
}

// ErrorHandler sets a function that chooses the error for a rejected call. h receives the default status error,
// which also matches the sentinel errors of package token. If h returns nil, the call ends with that default.
func ErrorHandler(h func(ctx context.Context, err error) error) Option {
	return func(g *guard) { g.onError = h }
}

// RequireRefreshToken makes the interceptor guard a refresh method. It then accepts what [token.RefreshVerifier]
// accepts, and refuses access tokens.
func RequireRefreshToken() Option {
	return func(g *guard) { g.verify = g.verifier.ForRefresh().VerifyFresh }
}
