package extauthz

import (
	"context"
	"log/slog"
	"maps"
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

	"rescind/internal/network/admission"
	"rescind/internal/server/forwardauth"
)

const (
	// maxHeaders bounds the headers of a call, in bytes as HTTP/2 counts them. maxHeaderFields bounds their number.
	// maxHeaderText bounds the length of a header that is always retained.
	maxHeaders      = 32 << 10
	maxHeaderFields = 64
	maxHeaderText   = 1 << 10

	// fewHeaders is the total size up to which all headers are retained, for an embedder's interceptors.
	fewHeaders = 2 << 10

	// messageWithin is how long a call may take to send its message. Envoy sends it
	// with the headers.
	messageWithin = 5 * time.Second

	// defaultCallLimit is how many calls may wait for their message if NewGRPCServer gets no limiter.
	defaultCallLimit = 1024
)

// keptHeaders are retained even if the headers exceed fewHeaders, because Rescind or grpc-go reads them. The others
// are dropped at once, since a stream holds its headers for as long as the client delays reading the response.
var keptHeaders = []string{":authority", "content-type", "user-agent", "traceparent", "tracestate", "baggage"}

// calls bounds the calls that have begun but have not sent their message. Nothing else would end such a call.
type calls struct {
	limiter *CallLimiter
	within  time.Duration // how long a call may take to send its message
	refused *forwardauth.LimitStats
}

// cancelKey is the key of the context.CancelFunc that ends a call's wait for its message.
type cancelKey struct{}

// intake receives the headers of each call before the call becomes a stream. Only a context that is created here
// can interrupt grpc-go's read of the message.
func (c calls) intake(ctx context.Context, info *tap.Info) (context.Context, error) {
	if err := trim(info); err != nil {
		c.refused.Headers.Add(1)
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx) // grpc-go ends the parent with the call
	return context.WithValue(ctx, cancelKey{}, cancel), nil
}

// trim drops the headers that nobody reads, and refuses a call whose headers are too many or too long.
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
	maps.Copy(info.Header, kept)
	return nil
}

func lengthOf(values []string) (n int) {
	for _, value := range values {
		n += len(value)
	}
	return n
}

// receive reads the first message of a call, if the limiter admits the call and the message arrives in time.
func (c calls) receive(ctx context.Context, read func(any) error, message any) error {
	from := admission.AddrOf(nil)
	if p, ok := peer.FromContext(ctx); ok {
		from = admission.AddrOf(p.Addr)
	}
	if !c.limiter.TryAcquire(from, 1) {
		return status.Error(codes.Unavailable, "too many open calls have not sent their request message yet")
	}
	defer c.limiter.Release(from, 1)
	if cancel, ok := ctx.Value(cancelKey{}).(context.CancelFunc); ok { // grpc.Server.ServeHTTP calls no tap
		defer time.AfterFunc(c.within, cancel).Stop()
	}
	return c.countTooLarge(read(message))
}

// countTooLarge counts err if it is grpc-go's refusal of a message beyond maxMessage. It returns err.
func (c calls) countTooLarge(err error) error {
	if status.Code(err) == codes.ResourceExhausted {
		c.refused.Size.Add(1)
	}
	return err
}

// guarded registers services so that their unary methods get the bounds of calls and survive a panic. An
// interceptor could not apply the bounds, because it runs only after the message has arrived.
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
	asked bool // whether the first message has been requested
}

// RecvMsg is part of grpc.ServerStream.
func (s *guardedStream) RecvMsg(message any) error {
	if s.asked {
		return s.countTooLarge(s.ServerStream.RecvMsg(message))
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
