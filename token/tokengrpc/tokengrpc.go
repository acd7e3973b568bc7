// Package tokengrpc lets gRPC calls through only with a bearer token that a
// [token.Verifier] accepts, as [token.Middleware] does for HTTP. It is a separate package
// so that HTTP-only programs do not compile gRPC.
//
// Install both interceptors, with a guard's verifier or your own:
//
//	server := grpc.NewServer(
//		grpc.UnaryInterceptor(tokengrpc.UnaryServerInterceptor(g.Verifier())),
//		grpc.StreamInterceptor(tokengrpc.StreamServerInterceptor(g.Verifier())),
//	)
//
// # What it guarantees
//
//   - A handler runs only for a token that is currently valid. It gets the token from [token.FromContext] and its
//     claims from [token.ClaimsFrom].
//   - codes.Unauthenticated means that the token is missing, malformed, invalid, expired or revoked.
//     codes.Unavailable means that this node cannot decide at the moment. Clients should then retry, and must not
//     discard their refresh token.
//   - A stream's token is checked again with every message sent or received. After a logout or expiry, the stream
//     ends at its next message. This costs as much as verifying a cached token (docs/performance/checks.md). If
//     [token.VerifierConfig].CacheTokens is negative, it costs a signature check. An idle stream is not
//     interrupted, unless [EndWithToken] is given.
//   - Errors never contain a token or the value of a claim.
//
// The token is read from the metadata key "authorization" (RFC 6750 section 2.1), and with a guard's verifier also
// from the places of guard.Config.TokenFrom. A call can ask for a fresher check with "rescind-version" and
// "rescind-max-staleness"; see [token.VersionHeader] and [token.MaxStalenessHeader]. A malformed value results in
// codes.InvalidArgument. A stream waits for its version once, when it starts. Its staleness limit applies to every
// message.
package tokengrpc

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"rescind/internal/base/problem"
	"rescind/token"
)

// UnaryServerInterceptor returns an interceptor that verifies the token of each unary call. v must not be nil. The
// interceptor is safe for concurrent use.
func UnaryServerInterceptor(v *token.Verifier, opts ...Option) grpc.UnaryServerInterceptor {
	g := newGuard(v, opts)
	return func(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		if g.skips(ctx, info.FullMethod) {
			return next(ctx, req)
		}
		ctx, _, err := g.admit(ctx)
		if err != nil {
			return nil, err
		}
		return next(ctx, req)
	}
}

// StreamServerInterceptor returns an interceptor that verifies a stream's token at the start and with every
// message. v must not be nil. The interceptor is safe for concurrent use.
func StreamServerInterceptor(v *token.Verifier, opts ...Option) grpc.StreamServerInterceptor {
	g := newGuard(v, opts)
	return func(srv any, ss grpc.ServerStream, info *grpc.StreamServerInfo, next grpc.StreamHandler) error {
		if g.skips(ss.Context(), info.FullMethod) {
			return next(srv, ss)
		}
		ctx, bearer, err := g.admit(ss.Context())
		if err != nil {
			return err
		}
		if bearer.raw == "" { // Optional has admitted a call without a token.
			return next(srv, ss)
		}
		s := &stream{ServerStream: ss, ctx: ctx, guard: g, bearer: bearer}
		if g.watcher != nil {
			verified, _ := token.FromContext(ctx) // admit put it there
			var stop func()
			s.ctx, stop = token.UntilRevoked(ctx, g.watcher, verified)
			defer stop()
		}
		err = next(srv, s)
		// A handler whose context ends returns nil or Canceled, and neither tells the client why.
		if why, ended := errors.AsType[*token.Error](context.Cause(s.ctx)); ended {
			return g.refuse(ctx, why)
		}
		if refused, ok := errors.AsType[*refusal](err); ok {
			return g.refuse(ctx, refused.err)
		}
		return err
	}
}

// guard holds the settings that the interceptors share.
type guard struct {
	verifier *token.Verifier
	verify   func(context.Context, string, token.Freshness) (*token.Verified, error)
	fresh    token.Freshness
	require  token.Requirement
	watcher  token.Watcher // nil: an idle stream outlives its token
	optional bool
	open     []func(context.Context, string) bool
	places   token.Places
	origins  []string                           // see TrustedOrigins
	onError  func(context.Context, error) error // may be nil

	warned atomic.Bool // The interceptor has warned of a token that it does not read.
}

func newGuard(v *token.Verifier, opts []Option) *guard {
	if v == nil {
		panic("tokengrpc: an interceptor needs a Verifier, and got nil")
	}
	g := &guard{verifier: v, verify: v.VerifyFresh}
	defaults := v.RouteDefaults()
	g.places, g.origins = defaults.TokenFrom, defaults.TrustedOrigins
	for _, o := range opts {
		o(g)
	}
	v.ExpectMaxStaleness(g.fresh.MaxStaleness)
	return g
}

// With these metadata keys, a call asks for a fresher check than the options require.
var (
	versionKey   = strings.ToLower(token.VersionHeader)
	stalenessKey = strings.ToLower(token.MaxStalenessHeader)
)

// bearer is a caller's token, its further tokens, and how fresh their checks must be.
type bearer struct {
	raw    string
	others []string
	fresh  token.Freshness
}

// admit verifies the caller's token. It returns that token, and a context that carries its claims.
func (g *guard) admit(ctx context.Context) (context.Context, bearer, error) {
	var b bearer
	verified, err := g.verifier.Observe(ctx, func() (verified *token.Verified, err error) {
		found, err := g.extract(ctx)
		if g.optional && errors.Is(err, token.ErrNoToken) {
			if len(found.Others) == 0 {
				g.verifier.WarnOfUnreadToken(requestOf(ctx), &g.warned)
			}
			return nil, g.verifier.VerifyOthers(ctx, found.Others, g.fresh)
		}
		if err != nil {
			return nil, err
		}
		b.raw, b.others = found.Token, found.Others
		b.fresh = g.fresh.Tighten(
			metadata.ValueFromIncomingContext(ctx, versionKey), metadata.ValueFromIncomingContext(ctx, stalenessKey))
		if verified, err = g.verify(ctx, b.raw, b.fresh); err != nil {
			return nil, err
		}
		if err := g.verifier.VerifyOthers(ctx, found.Others, b.fresh); err != nil {
			return nil, err
		}
		return verified.WithOthers(found.Others), g.require.Check(verified)
	})
	switch {
	case err != nil:
		return nil, bearer{}, g.refuse(ctx, err)
	case verified == nil:
		return ctx, bearer{}, nil
	}
	b.fresh.Version = "" // the node has that version, so later checks need not wait
	return token.NewContext(ctx, verified), b, nil
}

func (g *guard) skips(ctx context.Context, method string) bool {
	return slices.ContainsFunc(g.open, func(open func(context.Context, string) bool) bool { return open(ctx, method) })
}

// refuse returns the error with which a call ends. It is never nil.
func (g *guard) refuse(ctx context.Context, why error) error {
	if logAdvice := g.verifier.RouteDefaults().LogAdvice; logAdvice != nil {
		logAdvice(why)
		why = problem.ForUser(why)
	}

	err := statusError(why)
	if g.onError == nil {
		return err
	}
	return cmp.Or(g.onError(ctx, err), err)
}

// stream is a ServerStream that checks the token again for every message.
type stream struct {
	grpc.ServerStream
	ctx    context.Context
	guard  *guard
	bearer bearer
}

func (s *stream) Context() context.Context { return s.ctx }

// RecvMsg checks the token after receiving, because the wait for a message may be long.
func (s *stream) RecvMsg(m any) error {
	if err := s.receive(m); err != nil {
		return err
	}
	return s.judge()
}

// receive waits for a message. With EndWithToken, it also returns when the token stops passing. Its goroutine
// then waits until the stream ends, which happens when the handler returns the error.
func (s *stream) receive(m any) error {
	if s.guard.watcher == nil {
		return s.ServerStream.RecvMsg(m)
	}
	received := make(chan error, 1)
	go func() { received <- s.ServerStream.RecvMsg(m) }()
	select {
	case err := <-received:
		return err
	case <-s.ctx.Done():
		if err := context.Cause(s.ctx); !errors.Is(err, context.Canceled) {
			return statusError(err)
		}
		return <-received // the stream has ended, and says why
	}
}

func (s *stream) SendMsg(m any) error {
	if err := s.judge(); err != nil {
		return err
	}
	return s.ServerStream.SendMsg(m)
}

func (s *stream) judge() error {
	if why, ended := errors.AsType[*token.Error](context.Cause(s.ctx)); ended {
		return statusError(why) // The stream stays ended, even if the node has recovered since.
	}
	_, err := s.guard.verify(s.ctx, s.bearer.raw, s.bearer.fresh)
	if err == nil {
		err = s.guard.verifier.VerifyOthers(s.ctx, s.bearer.others, s.bearer.fresh)
	}
	return statusError(err)
}

// Code returns the gRPC code for an error from package token or from a node:
//   - OK for nil;
//   - Unauthenticated if token.Status is 401, or is 400 because of the token;
//   - InvalidArgument if token.Status is 400 because of other metadata;
//   - PermissionDenied if token.Status is 403;
//   - Unavailable if token.Status is 503;
//   - AlreadyExists for a one-time token that was already used;
//   - FailedPrecondition for a feature that is not configured;
//   - DeadlineExceeded for rescind.ErrUnconfirmed;
//   - Internal for anything else.
func Code(err error) codes.Code { return codes.Code(problem.Of(err).GRPC) }

// statusError converts err to the gRPC status that clients see. Only a *token.Error or a *rescind.InvalidError reveals
// its own text.
func statusError(err error) error {
	if err == nil {
		return nil
	}
	_, reason := problem.Describe(err)
	return &refusal{status.New(Code(err), reason), err}
}

// refusal is a gRPC status that still matches the sentinels of package token,
// for interceptors further out.
type refusal struct {
	status *status.Status
	err    error
}

func (r *refusal) Error() string              { return r.status.Err().Error() }
func (r *refusal) GRPCStatus() *status.Status { return r.status }
func (r *refusal) Unwrap() error              { return r.err }
