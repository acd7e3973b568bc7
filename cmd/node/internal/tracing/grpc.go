package tracing

import (
	"context"
	"maps"
	"slices"
	"strings"

	auth "github.com/envoyproxy/go-control-plane/envoy/service/auth/v3"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	rpc "google.golang.org/genproto/googleapis/rpc/code"
	"google.golang.org/grpc"
	grpccodes "google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// serverErrors are the codes that mark a server's span as failed, by OpenTelemetry's conventions for gRPC.
var serverErrors = []grpccodes.Code{
	grpccodes.Unknown, grpccodes.DeadlineExceeded, grpccodes.Unimplemented, grpccodes.Internal, grpccodes.Unavailable,
	grpccodes.DataLoss,
}

// ServerOptions returns what a gRPC server needs for a span around each call that is
// no stream.
func (t *Tracer) ServerOptions() []grpc.ServerOption {
	if t == nil {
		return nil
	}
	return []grpc.ServerOption{grpc.ChainUnaryInterceptor(t.call)}
}

// call puts a span around a call. The server implements the method, so its name is not arbitrary text from the client.
func (t *Tracer) call(ctx context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	md, _ := metadata.FromIncomingContext(ctx)
	method := strings.TrimPrefix(info.FullMethod, "/")
	ctx, span := t.start(ctx, transport(md), method, attribute.String("rpc.system.name", "grpc"),
		attribute.String("rpc.method", method))
	defer span.End()
	resp, err := next(ctx, req)
	code := status.Code(err)
	span.SetAttributes(attribute.String("rpc.response.status_code", rpc.Code(code).String())) // as DEADLINE_EXCEEDED
	if checked, ok := resp.(*auth.CheckResponse); ok && err == nil {
		span.SetAttributes(attribute.Int("rescind.answer", answerOf(checked)))
	}
	if slices.Contains(serverErrors, code) {
		span.SetStatus(codes.Error, "")
	}
	return resp, err
}

// answerOf returns the status that Envoy must give the client, or 200 if Envoy lets the request pass. The gRPC call
// succeeds in either case.
func answerOf(r *auth.CheckResponse) int {
	if denied := r.GetDeniedResponse(); denied != nil {
		return int(denied.GetStatus().GetCode())
	}
	return 200
}

// transport reads metadata as headers.
type transport metadata.MD

func (c transport) Get(key string) string {
	if values := metadata.MD(c).Get(key); len(values) > 0 {
		return values[0]
	}
	return ""
}

// Set does nothing: only what comes in is read.
func (c transport) Set(string, string) {}

func (c transport) Keys() []string { return slices.Collect(maps.Keys(c)) }
