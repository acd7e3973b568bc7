package extauthz

import (
	"log/slog"
	"slices"
	"time"

	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	protocodec "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"

	"rescind/internal/network/admission"
	"rescind/internal/server/forwardauth"
)

// API is the part of the HTTP interface that the gRPC server uses. *httpapi.API implements it.
type API interface {
	Source

	// Ready reports whether the node should receive traffic.
	Ready() bool

	// GRPCLimitStats returns the counters in which the server counts the calls that its limits refuse.
	GRPCLimitStats() *forwardauth.LimitStats
}

const (
	// maxMessage bounds a request in bytes. It allows for about 100 KiB of headers and no body.
	maxMessage = 128 << 10

	// maxStreams bounds the concurrent calls of one connection. maxIdle is how long a connection may have none.
	maxStreams = 128
	maxIdle    = 15 * time.Minute

	// handshakeWithin is how long a new connection may take to speak HTTP/2.
	handshakeWithin = 10 * time.Second

	// Setting the flow-control windows fixes their size. Otherwise grpc-go lets a fast client send up to 16 MiB of
	// a message that nobody reads. Fixed windows cost some latency.
	streamWindow     = 64 << 10
	connectionWindow = 256 << 10

	// workers is how many goroutines stay to serve calls: a new one has to grow its stack on each call.
	// It is not a limit, since a call that finds them all busy gets a goroutine of its own.
	workers = 16
)

// CallLimiter limits how many calls may wait for their request message at one time. Create one with [NewCallLimiter].
//
// One address may use a quarter of the limit, and an eighth is reserved for known addresses. Loopback is always known.
// The method SetKnown(func(netip.Addr) bool) adds other addresses, such as Envoy's, which then have no quota. The
// method Stats returns the usage in the form that httpapi.Config.Rooms exports as metrics.
type CallLimiter = admission.Limiter

// NewCallLimiter returns a limiter for [NewGRPCServer] that lets at most limit calls wait for their request message.
// Further calls fail with codes.Unavailable, and at most one of them is logged each second. A limit below 1 means 1. A
// nil logger means slog.Default().
func NewCallLimiter(limit int, logger *slog.Logger) *CallLimiter {
	return admission.NewLimiter("gRPC calls", int64(limit), logger)
}

// NewGRPCServer returns a server with Envoy's Authorization service, reflection, and a health service that follows
// api.Ready. Serve it on a listener from [Paced]. The server starts goroutines at once, so stop it even if it has never
// served.
//
// The server bounds the memory that an unauthenticated client can occupy:
//   - limiter bounds the calls that have begun but have not sent their request message. nil means a limit of 1,024.
//   - A call has at most 32 KiB of headers, and five seconds to send its message.
//   - A connection has at most 128 concurrent calls.
//   - A message has at most 128 KiB, 2,048 elements and 100 levels of nesting.
//
// If api is an *httpapi.API, rescind_grpc_requests_refused_total counts the requests that exceed the bounds on a
// message, and those with too many or too long headers within the 32 KiB.
//
// The bounds also apply to services that the caller registers. Their unary methods, however, get neither the limiter,
// the five-second deadline, nor recovery from panics. Interceptors may read and change each request and response.
func NewGRPCServer(api API, limiter *CallLimiter, options ...grpc.ServerOption) *grpc.Server {
	if limiter == nil {
		limiter = NewCallLimiter(defaultCallLimit, nil)
	}
	return newGRPCServer(api, limiter, messageWithin, options)
}

func newGRPCServer(api API, limiter *CallLimiter, within time.Duration, options []grpc.ServerOption) *grpc.Server {
	c := calls{limiter: limiter, within: within, refused: api.GRPCLimitStats()}
	server := grpc.NewServer(slices.Concat([]grpc.ServerOption{
		grpc.MaxRecvMsgSize(maxMessage), grpc.MaxConcurrentStreams(maxStreams), grpc.MaxHeaderListSize(maxHeaders),
		grpc.InitialWindowSize(streamWindow), grpc.InitialConnWindowSize(connectionWindow),
		grpc.ConnectionTimeout(handshakeWithin),
		grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionIdle: maxIdle}),
		grpc.InTapHandle(c.intake), grpc.ChainStreamInterceptor(c.stream), grpc.NumStreamWorkers(workers),
		grpc.ForceServerCodecV2(codec{encoding.GetCodecV2(protocodec.Name), c.refused}),
	}, options)...)
	services := guarded{server, c}
	auth.RegisterAuthorizationServer(services, NewServer(api))
	grpc_health_v1.RegisterHealthServer(services, &health{api: api})
	reflection.Register(server)
	return server
}
