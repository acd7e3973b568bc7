// Package tracing makes OpenTelemetry spans of the requests that a node serves.
//
// A span records the endpoint, the answer and the duration, and belongs to the trace that the caller names (W3C Trace
// Context). It holds no token, identifier, address, path or query. The path of a forward-auth request is the path that
// the user asked for, and may contain anything. OpenTelemetry's own instrumentation records all of these, so this
// package does not use it.
//
// A nil *Tracer traces nothing, and adds no work to a request.
package tracing

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync/atomic"

	"rescind/internal/base/telemetry"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// Tracer makes spans. It is safe for concurrent use.
type Tracer struct {
	provider *sdk.TracerProvider
	tracer   trace.Tracer
}

// Open returns a Tracer whose spans go to a collector that takes OTLP over HTTP. endpoint is the collector's URL. If
// it is empty, OpenTelemetry's environment variables may name a collector; if they name none, the Tracer is nil. Open
// does not wait for the collector. While that is unavailable, spans are dropped and log gets a warning. Close the
// Tracer.
func Open(endpoint, node, version string, log *slog.Logger) (*Tracer, error) {
	options, wanted := exporterOptions(endpoint, log)
	if !wanted {
		return nil, nil
	}
	otel.SetLogger(logr.New(variableLog{log: log}))
	exporter, err := otlptracehttp.New(context.Background(), options...)
	if err != nil {
		return nil, fmt.Errorf("tracing: set up the exporter: %w", err)
	}
	who, err := resource.New(context.Background(), resource.WithTelemetrySDK(), resource.WithAttributes(
		attribute.String("service.name", "rescind"), attribute.String("service.version", version),
		attribute.String("service.instance.id", node),
	), resource.WithFromEnv())
	if err != nil && !errors.Is(err, resource.ErrPartialResource) {
		return nil, fmt.Errorf("tracing: describe this service: %w", err)
	}
	logFailures(log)
	return newTracer(sdk.WithBatcher(exporter), sdk.WithResource(who)), nil
}

func newTracer(options ...sdk.TracerProviderOption) *Tracer {
	p := sdk.NewTracerProvider(options...)
	return &Tracer{p, p.Tracer("rescind")}
}

// logFailures logs OpenTelemetry's 1st, 2nd, 4th, 8th failure and so on, so that a collector that is down for days
// cannot fill the log.
func logFailures(log *slog.Logger) {
	var so atomic.Uint64
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		if n := so.Add(1); telemetry.ShouldLog(n) {
			log.Warn("spans were not sent", "error", err, "so_far", n)
		}
	}))
}

// Close sends what is left, until ctx ends.
func (t *Tracer) Close(ctx context.Context) error {
	if t == nil {
		return nil
	}
	if err := t.provider.Shutdown(ctx); err != nil {
		return fmt.Errorf("send the last spans: %w", err)
	}
	return nil
}

// start begins the span of a request whose headers are in from. It copies only the two identifiers and the flag from
// the caller's context, because tracestate is arbitrary text.
func (t *Tracer) start(
	ctx context.Context, from propagation.TextMapCarrier, name string, attributes ...attribute.KeyValue,
) (context.Context, trace.Span) {
	caller := trace.SpanContextFromContext(propagation.TraceContext{}.Extract(context.Background(), from))
	if caller.IsValid() {
		ctx = trace.ContextWithRemoteSpanContext(ctx, caller.WithTraceState(trace.TraceState{}))
	}
	return t.tracer.Start(ctx, name, trace.WithSpanKind(trace.SpanKindServer), trace.WithAttributes(attributes...))
}

// methods lists the HTTP methods that a span may name. Any other method is arbitrary text from the client.
var methods = []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "CONNECT", "TRACE"}

// Handler returns next with a span around it. What next stores in the request's
// Pattern names the span.
func (t *Tracer) Handler(next http.Handler) http.Handler {
	if t == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		method := r.Method
		if !slices.Contains(methods, method) {
			method = "_OTHER"
		}
		ctx, span := t.start(r.Context(), propagation.HeaderCarrier(r.Header), method,
			attribute.String("http.request.method", method))
		answer := &answer{ResponseWriter: w}
		r = r.WithContext(ctx)
		defer func() {
			if r.Pattern != "" {
				span.SetName(method + " " + r.Pattern)
				span.SetAttributes(attribute.String("http.route", r.Pattern))
			}
			status := max(answer.status, http.StatusOK) // a handler that writes nothing answers 200
			span.SetAttributes(attribute.Int("http.response.status_code", status))
			if status >= http.StatusInternalServerError {
				span.SetStatus(codes.Error, "")
			}
			span.End()
		}()
		next.ServeHTTP(answer, r)
	})
}

// answer remembers the status.
type answer struct {
	http.ResponseWriter
	status int
}

func (a *answer) WriteHeader(status int) {
	if status >= 200 && a.status == 0 {
		a.status = status
	}
	a.ResponseWriter.WriteHeader(status)
}

// Unwrap is for http.ResponseController.
func (a *answer) Unwrap() http.ResponseWriter { return a.ResponseWriter }
