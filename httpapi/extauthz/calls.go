package extauthz

import (
	"context"
	"log/slog"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"

	"rescind/internal/admission"
)

const (
	// maxHeaders bounds the headers of a call, in bytes as HTTP/2 counts them,
	// maxHeaderFields their number, and maxHeaderText one that is kept in any case.
	maxHeaders      = 32 << 10
	maxHeaderFields = 64
	maxHeaderText   = 1 << 10

	// fewHeaders are kept as they are, for what interceptors of an embedder may want.
	fewHeaders = 2 << 10

	// messageWithin is how long a call may take to send its message. Envoy sends it
	// with the headers.
	messageWithin = 5 * time.Second

	// standardCalls is how many calls wait for their message at one time, unless the
	// caller of NewGRPCServer says.
	standardCalls = 1024
)

// keptHeaders are those that stay where there are more than fewHeaders: what anything
// here reads, or grpc-go itself. A stream keeps its headers until its answer has been
// taken, which is up to the client: what nobody reads goes at once.
var keptHeaders = []string{":authority", "content-type", "user-agent", "traceparent", "tracestate", "baggage"}

// calls bounds the calls that have begun and not sent their message. Until it has,
// nothing of a call is known, and nothing else would end it.
type calls struct {
	room   *admission.Room
	within time.Duration
}

// cancelKey is the key of the context.CancelFunc that ends a call's wait for its message.
type cancelKey struct{}

// intake is called with the headers of each call, before it is a stream. Only a context that is made here can
// interrupt grpc-go's reading.
func intake(ctx context.Context, info *tap.Info) (context.Context, error) {
	if err := trim(info); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx) // grpc-go ends the parent with the call
	return context.WithValue(ctx, cancelKey{}, cancel), nil
}

// trim takes out of the headers what nobody reads, and refuses what is absurd.
func trim(info *tap.Info) error {
	fields, size := 0, 0
	for name, values := range info.Header {
		fields += len(values)
		size += len(name)*len(values) + lengthOf(values)
	}
	// grpc-go keeps these three elsewhere, too.
	longest := max(len(info.FullMethodName), lengthOf(info.Header["grpc-accept-encoding"]),
		lengthOf(info.Header["content-type"]))
	if fields > maxHeaderFields || longest > maxHeaderText {
		return status.Error(codes.ResourceExhausted, "the call's headers exceed this node's limit in number or size")
	}
	if size <= fewHeaders {
		return nil
	}
	kept := metadata.MD{}
	for _, name := range keptHeaders {
		if values := info.Header[name]; len(values) == 1 && len(values[0]) <= maxHeaderText {
			kept[name] = values
		}
	}
	clear(info.Header)
	for name, values := range kept {
		info.Header[name] = values
	}
	return nil
}

func lengthOf(values []string) (n int) {
	for _, value := range values {
		n += len(value)
	}
	return n
}

// receive reads the first message of a call, if there is room to wait for it and it comes in time.
func (c calls) receive(ctx context.Context, read func(any) error, message any) error {
	from := admission.AddrOf(nil)
	if p, ok := peer.FromContext(ctx); ok {
		from = admission.AddrOf(p.Addr)
	}
	if !c.room.Take(from, 1) {
		return status.Error(codes.Unavailable, "too many open calls have not sent their request message yet")
	}
	defer c.room.Give(from, 1)
	if cancel, ok := ctx.Value(cancelKey{}).(context.CancelFunc); ok { // grpc.Server.ServeHTTP calls no tap
		defer time.AfterFunc(c.within, cancel).Stop()
	}
	return read(message)
}

// guarded is a server whose unary methods get the bounds of calls, and survive a panic. Their interceptors could not
// bound anything, since they run only once the message is there.
type guarded struct {
	*grpc.Server
	calls
}

// RegisterService is part of grpc.ServiceRegistrar.
func (g guarded) RegisterService(desc *grpc.ServiceDesc, srv any) {
	d := *desc
	d.Methods = slices.Clone(d.Methods)
	for i, m := range d.Methods {
		d.Methods[i].Handler = g.unary(m.Handler)
	}
	g.Server.RegisterService(&d, srv)
}

func (c calls) unary(handler grpc.MethodHandler) grpc.MethodHandler {
	return func(srv any, ctx context.Context, read func(any) error, chain grpc.UnaryServerInterceptor) (_ any, err error) {
		defer recovered(ctx, &err)
		return handler(srv, ctx, func(message any) error { return c.receive(ctx, read, message) }, chain)
	}
}

// stream is the first in the chain of stream interceptors. It does for them what [guarded] does for unary methods.
func (c calls) stream(srv any, s grpc.ServerStream, _ *grpc.StreamServerInfo, handler grpc.StreamHandler) (err error) {
	defer recovered(s.Context(), &err)
	return handler(srv, &guardedStream{ServerStream: s, calls: c})
}

type guardedStream struct {
	grpc.ServerStream
	calls
	asked bool // for the first message
}

// RecvMsg is part of grpc.ServerStream.
func (s *guardedStream) RecvMsg(message any) error {
	if s.asked {
		return s.ServerStream.RecvMsg(message)
	}
	s.asked = true
	return s.receive(s.Context(), s.ServerStream.RecvMsg, message)
}

// recovered is deferred. It turns a panic into an error of that call, as net/http does: Envoy then refuses the request,
// and the node keeps serving.
func recovered(ctx context.Context, err *error) {
	v := recover()
	if v == nil {
		return
	}
	*err = status.Error(codes.Internal, "the node failed to check this request")
	words := "withheld because it may contain request data"
	if bug, ok := v.(runtime.Error); ok {
		words = bug.Error()
	}
	slog.ErrorContext(ctx, "a gRPC call panicked", "panic", words, "stack", string(debug.Stack()))
}
