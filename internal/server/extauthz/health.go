package extauthz

import (
	"context"
	"sync"
	"time"

	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

// health implements grpc.health.v1. It reports SERVING while /readyz answers 200.
type health struct {
	grpc_health_v1.UnimplementedHealthServer
	api API

	mu    sync.Mutex // guards the cached readiness and its time
	ready bool
	asked time.Time
}

// healthEvery is how long the readiness is cached for all callers, because computing it inspects the whole node. A
// watcher learns of a change within twice this time.
const healthEvery = 250 * time.Millisecond

// serving returns the API's readiness, which is at most healthEvery old.
func (h *health) serving() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now := time.Now(); now.Sub(h.asked) >= healthEvery {
		h.ready, h.asked = h.api.Ready(), now
	}
	return h.ready
}

func (h *health) now(name string) (*grpc_health_v1.HealthCheckResponse, error) {
	if name != "" && name != auth.Authorization_ServiceDesc.ServiceName {
		return nil, status.Error(codes.NotFound, "unknown service")
	}
	answer := &grpc_health_v1.HealthCheckResponse{Status: grpc_health_v1.HealthCheckResponse_NOT_SERVING}
	if h.serving() {
		answer.Status = grpc_health_v1.HealthCheckResponse_SERVING
	}
	return answer, nil
}

// Check returns the current status.
func (h *health) Check(_ context.Context, r *grpc_health_v1.HealthCheckRequest) (
	*grpc_health_v1.HealthCheckResponse, error,
) {
	return h.now(r.GetService())
}

// maxServiceName bounds the name that a watcher asks about, in bytes.
const maxServiceName = 1 << 10

// Watch sends the current status, and then each change.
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
