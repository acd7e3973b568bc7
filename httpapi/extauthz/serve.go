package extauthz

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	protocodec "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/reflection"
	"google.golang.org/grpc/status"

	"rescind/internal/admission"
)

// API is what the gRPC server needs of the HTTP interface; *httpapi.API is one.
type API interface {
	Source
	Ready() bool
}

const (
	// maxMessage bounds a request: headers of at most some 100 KiB, and no body.
	maxMessage = 128 << 10

	// maxStreams bounds what one connection asks at once, and maxIdle how long
	// it may ask nothing.
	maxStreams = 128
	maxIdle    = 15 * time.Minute

	// handshakeWithin is how long a new connection may take to speak HTTP/2.
	handshakeWithin = 10 * time.Second

	// Where these are set they stay: else grpc-go lets a fast client send up to 16 MiB
	// of a message that nobody reads.
	streamWindow     = 64 << 10
	connectionWindow = 256 << 10

	// workers is how many goroutines stay to serve calls: a new one has to grow its stack on each call.
	// It is not a limit, since a call that finds them all busy gets a goroutine of its own.
	workers = 16
)

// NewGRPCServer returns a server that answers Envoy, with health by readiness and
// reflection. room bounds the calls that have begun and not sent their message, at one
// time; nil means one of a thousand. A call has headers of at most 32 KiB and five
// seconds for its message, and a connection at most 128 calls at one time: without
// these bounds, one connection with 3 MB of repeated headers on calls that stay open
// took a gigabyte. A request has at most 128 KiB, and at most 2,048 of its elements are
// decoded, as protobuf. Serve on a listener of [Paced].
//
// All that holds for services that the caller adds, too. But their unary methods get
// neither the room, the five seconds, nor the recovery from panics.
//
// Interceptors may read and change each request and answer. That makes a check slower, since
// both must be decoded for them. Without interceptors, a stats handler sees the request and an
// accepting answer encoded, as unknown fields. A codec of the caller's must keep those.
//
// The server has goroutines from the start: stop it even if it has never served.
func NewGRPCServer(api API, room *admission.Room, options ...grpc.ServerOption) *grpc.Server {
	if room == nil {
		room = admission.NewRoom("gRPC calls", standardCalls, nil)
	}
	return newGRPCServer(api, calls{room, messageWithin}, options)
}

func newGRPCServer(api API, c calls, options []grpc.ServerOption) *grpc.Server {
	server := grpc.NewServer(slices.Concat([]grpc.ServerOption{
		grpc.MaxRecvMsgSize(maxMessage), grpc.MaxConcurrentStreams(maxStreams), grpc.MaxHeaderListSize(maxHeaders),
		grpc.InitialWindowSize(streamWindow), grpc.InitialConnWindowSize(connectionWindow),
		grpc.ConnectionTimeout(handshakeWithin),
		grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionIdle: maxIdle}),
		grpc.InTapHandle(intake), grpc.ChainStreamInterceptor(c.stream), grpc.NumStreamWorkers(workers),
		grpc.ForceServerCodecV2(codec{encoding.GetCodecV2(protocodec.Name)}),
	}, options)...)
	services := guarded{server, c}
	services.RegisterService(&service, NewServer(api))
	grpc_health_v1.RegisterHealthServer(services, &health{api: api})
	reflection.Register(server)
	return server
}

// health is grpc.health.v1: SERVING while /readyz answers 200.
type health struct {
	grpc_health_v1.UnimplementedHealthServer
	api API

	mu    sync.Mutex // guards what the API said last, and when
	ready bool
	asked time.Time
}

// healthEvery is how often the API is asked, for all callers together: its answer
// costs a look at the whole node. A watcher is told of a change within twice that.
const healthEvery = 250 * time.Millisecond

// serving returns what the API says, or said a moment ago.
func (h *health) serving() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now := time.Now(); now.Sub(h.asked) >= healthEvery {
		h.ready, h.asked = h.api.Ready(), now
	}
	return h.ready
}

func (h *health) now(name string) (*grpc_health_v1.HealthCheckResponse, error) {
	if name != "" && name != service.ServiceName {
		return nil, status.Error(codes.NotFound, "unknown service")
	}
	answer := &grpc_health_v1.HealthCheckResponse{Status: grpc_health_v1.HealthCheckResponse_NOT_SERVING}
	if h.serving() {
		answer.Status = grpc_health_v1.HealthCheckResponse_SERVING
	}
	return answer, nil
}

// Check says how it is now.
func (h *health) Check(_ context.Context, r *grpc_health_v1.HealthCheckRequest) (
	*grpc_health_v1.HealthCheckResponse, error,
) {
	return h.now(r.GetService())
}

// maxServiceName bounds the name that a watcher asks about, in bytes.
const maxServiceName = 1 << 10

// Watch says how it is now, and whenever that changes.
func (h *health) Watch(r *grpc_health_v1.HealthCheckRequest, s grpc_health_v1.Health_WatchServer) error {
	name := r.GetService() // all that the stream keeps of its request
	if len(name) > maxServiceName {
		return status.Error(codes.InvalidArgument, "the service name is too long")
	}
	poll := time.NewTicker(healthEvery)
	defer poll.Stop()
	for last := grpc_health_v1.HealthCheckResponse_UNKNOWN; ; {
		answer, err := h.now(name)
		if err != nil {
			answer = &grpc_health_v1.HealthCheckResponse{Status: grpc_health_v1.HealthCheckResponse_SERVICE_UNKNOWN}
		}
		if answer.Status != last {
			last = answer.Status
			if err := s.Send(answer); err != nil {
				return err
			}
		}
		select {
		case <-poll.C:
		case <-s.Context().Done():
			return s.Context().Err()
		}
	}
}
