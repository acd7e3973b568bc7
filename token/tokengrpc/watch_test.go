package tokengrpc

import (
	"context"
	"errors"
	"net"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"

	"rescind"
	"rescind/token"
	"rescind/token/issuer"
	"rescind/token/signing"
)

// watcher hands out what ends the one watch.
type watcher chan func()

func (w watcher) WatchToken(t rescind.Token, revoked func()) (stop func()) {
	if t.Session != "" { // the token itself, and not one of its other names
		w <- revoked
	}
	return func() {}
}

// idle is a stream on which, after its first message, nothing moves. Its handler
// waits for the next message, or only for its context.
func idle(started chan<- bool, forContext bool) *grpc.ServiceDesc {
	handler := func(_ any, s grpc.ServerStream) error {
		if err := s.RecvMsg(new(grpc_health_v1.HealthCheckRequest)); err != nil {
			return err
		}
		started <- true
		if forContext {
			<-s.Context().Done()
			if !errors.Is(context.Cause(s.Context()), token.ErrRevoked) {
				return errors.New("the context does not tell why it has ended")
			}
			return s.Context().Err()
		}
		return s.RecvMsg(new(grpc_health_v1.HealthCheckRequest))
	}
	return &grpc.ServiceDesc{ServiceName: "test.Idle", HandlerType: (*any)(nil), Streams: []grpc.StreamDesc{
		{StreamName: "Idle", Handler: handler, ServerStreams: true, ClientStreams: true},
	}}
}

// TestEndWithToken: a stream on which nothing moves ends when its token does.
func TestEndWithToken(t *testing.T) {
	for _, forContext := range []bool{false, true} {
		w, started := make(watcher, 1), make(chan bool, 1)
		r := newRig(t)
		server := grpc.NewServer(grpc.StreamInterceptor(StreamServerInterceptor(r.judge, EndWithToken(w))))
		server.RegisterService(idle(started, forContext), nil)
		pipe := bufconn.Listen(1 << 16)
		served := make(chan error, 1)
		go func() { served <- server.Serve(pipe) }()
		conn, err := grpc.NewClient("passthrough:///pipe", grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return pipe.DialContext(ctx) }))
		if err != nil {
			t.Fatal(err)
		}
		stream, err := conn.NewStream(withBearer(t, "Bearer "+r.tokens.AccessToken),
			&grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, "/test.Idle/Idle")
		if err != nil {
			t.Fatal(err)
		}
		if err := stream.SendMsg(new(grpc_health_v1.HealthCheckRequest)); err != nil {
			t.Fatal(err)
		}
		<-started
		(<-w)()
		if err := stream.RecvMsg(new(grpc_health_v1.HealthCheckResponse)); status.Code(err) != codes.Unauthenticated {
			t.Errorf("the stream ends with %v", err)
		}
		conn.Close()
		server.Stop()
		<-served
	}
}

func TestRequire(t *testing.T) {
	r := newRig(t, Require(token.Requirement{Scope: []string{"admin"}}))
	r.call(t, codes.PermissionDenied, "Bearer "+r.tokens.AccessToken)
	r = newRig(t, Require(token.Requirement{Audience: []string{"other"}}))
	r.call(t, codes.Unauthenticated, "Bearer "+r.tokens.AccessToken)
	r = newRig(t, Require(token.Requirement{}))
	r.call(t, codes.OK, "Bearer "+r.tokens.AccessToken)
}

func TestOptions(t *testing.T) {
	r := newRig(t)
	good := []string{"authorization", "Bearer " + r.tokens.AccessToken}
	answer := func(err error) Option { return ErrorHandler(func(context.Context, error) error { return err }) }
	for name, c := range map[string]struct {
		option   Option
		metadata []string
		want     codes.Code
	}{
		"optional, no token":    {Optional(), nil, codes.OK},
		"optional, a bad token": {Optional(), []string{"authorization", "Bearer x"}, codes.Unauthenticated},
		"from other metadata": {TokenFrom(token.Bearer, token.FromHeader("X-Key")),
			[]string{"x-key", r.tokens.AccessToken}, codes.OK},
		"another scheme": {TokenFrom(token.FromAuthorization("JWT")),
			[]string{"authorization", "JWT " + r.tokens.AccessToken}, codes.OK},
		"from there alone":      {TokenFrom(token.FromHeader("X-Key")), good, codes.Unauthenticated},
		"an error of one's own": {answer(status.Error(codes.NotFound, "")), nil, codes.NotFound},
		"nil opens nothing":     {answer(nil), nil, codes.Unauthenticated},
		"issuer":                {RequireIssuer("other"), good, codes.PermissionDenied},
		"audience":              {RequireAudience("other"), good, codes.Unauthenticated},
		"scope":                 {RequireScope("admin"), good, codes.PermissionDenied},
		"claim":                 {RequireClaim("sub", "bob"), good, codes.PermissionDenied},
	} {
		ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs(c.metadata...))
		_, err := UnaryServerInterceptor(r.judge, c.option)(ctx, nil, new(grpc.UnaryServerInfo),
			func(context.Context, any) (any, error) { return nil, nil })
		if status.Code(err) != c.want {
			t.Errorf("%s: %v", name, err)
		}
		err = StreamServerInterceptor(r.judge, c.option)(nil, idleStream{ctx: ctx}, new(grpc.StreamServerInfo),
			func(_ any, s grpc.ServerStream) error { return s.SendMsg(nil) })
		if status.Code(err) != c.want {
			t.Errorf("%s, on a stream: %v", name, err)
		}
	}
}

// idleStream takes every message.
type idleStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s idleStream) Context() context.Context { return s.ctx }
func (idleStream) SendMsg(any) error          { return nil }

// endedSession is a Checker that has revoked one session.
type endedSession struct{ id string }

func (e *endedSession) Check(t rescind.Token) rescind.Verdict {
	if e.id != "" && t.Session == e.id {
		return rescind.Revoked
	}
	return rescind.Valid
}

func TestStreamEndsWithAFurtherToken(t *testing.T) {
	keys, err := signing.Generate()
	if err != nil {
		t.Fatal(err)
	}
	ended := new(endedSession)
	i, err := issuer.New(issuer.Config{Issuer: "https://issuer.example", Keys: keys, Checker: ended, Revoker: new(node)})
	if err != nil {
		t.Fatal(err)
	}
	first, err1 := i.Login(t.Context(), "alice", issuer.LoginOptions{})
	further, err2 := i.Login(t.Context(), "bob", issuer.LoginOptions{})
	v, err3 := token.NewVerifier(t.Context(),
		token.VerifierConfig{Issuers: []token.TrustedIssuer{i.Trust()}, Checker: ended})
	if err := errors.Join(err1, err2, err3); err != nil {
		t.Fatal(err)
	}
	defer v.Close()
	stream := idleStream{ctx: metadata.NewIncomingContext(t.Context(),
		metadata.Pairs("authorization", "Bearer "+first.AccessToken, "x-key", further.AccessToken))}
	from, w := TokenFrom(token.Bearer, token.FromHeader("X-Key")), make(watcher, 2)

	err = StreamServerInterceptor(v, from, EndWithToken(w))(nil, stream, new(grpc.StreamServerInfo),
		func(any, grpc.ServerStream) error { return nil })
	if err != nil || len(w) != 2 {
		t.Errorf("%d tokens are watched: %v", len(w), err)
	}
	err = StreamServerInterceptor(v, from)(nil, stream, new(grpc.StreamServerInfo),
		func(_ any, s grpc.ServerStream) error {
			ended.id = further.SessionID
			return s.SendMsg(nil)
		})
	if !errors.Is(err, token.ErrRevoked) {
		t.Errorf("a message after the logout: %v", err)
	}
}
