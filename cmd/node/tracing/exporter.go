package tracing

import (
	"cmp"
	"log/slog"
	"net/url"
	"os"
	"strings"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
)

// exporterOptions returns the options for the collector at endpoint, and whether to trace at all. The exporter reads
// the OTEL_EXPORTER_OTLP_* variables itself, and endpoint overrides only the URL.
func exporterOptions(endpoint string, log *slog.Logger) (options []otlptracehttp.Option, wanted bool) {
	if endpoint != "" {
		options = append(options, otlptracehttp.WithEndpointURL(endpoint))
		if u, err := url.Parse(endpoint); err == nil && strings.Trim(u.Path, "/") == "" {
			options = append(options, otlptracehttp.WithURLPath("/v1/traces"))
		}
		return options, true
	}
	disabled := strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true")
	exporters := cmp.Or(os.Getenv("OTEL_TRACES_EXPORTER"), "otlp")
	if disabled || !strings.Contains(exporters, "otlp") || exporterVariable("ENDPOINT") == "" {
		return nil, false
	}
	// A sidecar may inherit the variables of its application, so they must not keep the node from starting.
	if exporterVariable("PROTOCOL") == "grpc" {
		log.Warn("tracing is off, because OTEL_EXPORTER_OTLP_PROTOCOL asks for gRPC and this node sends OTLP over HTTP; " +
			"set tracing.otlp-endpoint to the collector's HTTP port, usually 4318")
		return nil, false
	}
	return nil, true
}

// exporterVariable returns a variable of the OTLP exporter. Its form for traces overrides the general one.
func exporterVariable(name string) string {
	return strings.TrimSpace(cmp.Or(os.Getenv("OTEL_EXPORTER_OTLP_TRACES_"+name), os.Getenv("OTEL_EXPORTER_OTLP_"+name)))
}
