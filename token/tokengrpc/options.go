package tokengrpc

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"

	"rescind/token"
)

// Option changes what the interceptors do.
type Option func(*guard)

// AcceptStale lets tokens pass that no known revocation covers even where the
// node's policy is to reject while it may be behind, as token.AcceptStale does.
// A token known to be revoked is refused all the same, and so is everything
// until the node is ready.
func AcceptStale() Option {
	return func(g *guard) { g.fresh.AcceptStale = true }
}

// MaxStaleness refuses tokens with codes.Unavailable where the node may be
// further behind than max or can't tell, as token.MaxStaleness does. 0 means no
// bound.
func MaxStaleness(max time.Duration) Option {
	return func(g *guard) { g.fresh.MaxStaleness = max }
}

// Require refuses tokens that do not meet q: codes.PermissionDenied for another
// issuer or where a scope is missing, codes.Unauthenticated for another audience.
func Require(q token.Requirement) Option {
	q = q.And(token.Requirement{}) // a copy
	return func(g *guard) { g.require = g.require.And(q) }
}

// EndWithToken ends a stream as soon as its token is revoked or expires, also one
// on which nothing moves: its context is cancelled, and the client gets
// codes.Unauthenticated, or codes.Unavailable where the node has closed. w is usually the
// Checker. It panics if w is nil.
func EndWithToken(w token.Watcher) Option {
	if w == nil {
		panic("tokengrpc: EndWithToken needs a Watcher, and got nil")
	}
	if a, ok := w.(token.AliveWatcher); ok {
		a.Alive() // a nil node panics now, not at the first call
	}
	return func(g *guard) { g.watcher = w }
}

// Public names methods that need no token, in full as in
// "/grpc.health.v1.Health/Check". What their callers send is not looked at.
func Public(methods ...string) Option {
	kept := make([]string, len(methods))
	for i, m := range methods {
		kept[i] = strings.Clone(m)
	}
	return DangerouslySkip(func(_ context.Context, method string) bool { return slices.Contains(kept, method) })
}

// DangerouslySkip lets the calls that open reports pass without a token, as token.DangerouslySkip does.
func DangerouslySkip(open func(ctx context.Context, method string) bool) Option {
	return func(g *guard) { g.open = append(g.open, open) }
}

// Optional lets calls without a token pass, as token.Optional does.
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

// TokenFrom says where tokens may be, as token.TokenFrom does. The extractors see the call's
// metadata as the headers of a request.
func TokenFrom(extractors ...token.Extractor) Option {
	return func(g *guard) {
		g.extract = func(ctx context.Context) (raw string, err error) {
			md, _ := metadata.FromIncomingContext(ctx)
			r := &http.Request{URL: new(url.URL), Header: make(http.Header, len(md))}
			for name, values := range md {
				r.Header[http.CanonicalHeaderKey(name)] = values
			}
			for _, extract := range extractors {
				if raw, err = extract(r); !errors.Is(err, token.ErrNoToken) {
					break
				}
			}
			return raw, err
		}
	}
}

func bearerOf(ctx context.Context) (string, error) {
	return token.BearerOf(metadata.ValueFromIncomingContext(ctx, "authorization"))
}

// ErrorHandler returns the error with which a refused call ends. It gets the usual status, which
// matches the sentinels of package token. If it returns nil, the call ends with that status.
func ErrorHandler(h func(ctx context.Context, err error) error) Option {
	return func(g *guard) { g.onError = h }
}

// RequireRefreshToken makes the interceptor guard a refresh method. It then accepts what [token.RefreshVerifier]
// accepts, and refuses access tokens.
func RequireRefreshToken() Option {
	return func(g *guard) { g.verify = g.verifier.ForRefresh().VerifyFresh }
}
