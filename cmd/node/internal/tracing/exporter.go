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
// the OTEL_EXPORTER_OTLP_* variables itself, and endpoint overrides only the URL. A sidecar may inherit these variables
// from its application, so an invalid value never keeps the node from starting.
func exporterOptions(endpoint string, log *slog.Logger) (options []otlptracehttp.Option, wanted bool) {
	if sdkDisabled(log) {
		if endpoint != "" {
			log.Info("tracing is off although tracing.otlp-endpoint is set, because OTEL_SDK_DISABLED is true")
		}
		return nil, false
	}
	given := endpoint != ""
	if !given {
		endpoint = endpointFromEnvironment(log)
	}
	if endpoint == "" {
		return nil, false
	}
	u, err := url.Parse(endpoint)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		log.Warn("tracing is off, because the OTLP endpoint is not a URL such as http://collector:4318")
		return nil, false
	}
	if strings.Contains(u.EscapedPath()+u.RawQuery+u.Fragment, "@") { // Each failure would quote the host and the path.
		log.Warn("tracing is off, because the OTLP endpoint has an @ after its host, which may be part of a password; " +
			"move any credentials into OTEL_EXPORTER_OTLP_HEADERS, and percent-encode an @ that belongs to the path")
		return nil, false
	}
	if given && strings.Trim(u.Path, "/") == "" {
		u.Path = tracesPath
	}
	// Over HTTP the scheme alone decides about TLS, but the exporter would let OTEL_EXPORTER_OTLP_INSECURE override it.
	options = append(options, otlptracehttp.WithEndpointURL(u.String()))
	if u.Scheme == "http" {
		options = append(options, otlptracehttp.WithTLSClientConfig(nil)) // The exporter fails if it has certificates.
		if exporterVariable("CERTIFICATE")+exporterVariable("CLIENT_CERTIFICATE") != "" {
			log.Warn("the OTLP certificate variables are ignored and spans are sent without TLS, because the endpoint " +
				"starts with http://")
		}
	}
	return options, true
}

const tracesPath = "/v1/traces"

// sdkDisabled reads OTEL_SDK_DISABLED, which the Go SDK does not. The specification allows only "true" to mean true, in
// any letter case, and asks for a warning about unknown values.
func sdkDisabled(log *slog.Logger) bool {
	value := strings.ToLower(strings.TrimSpace(os.Getenv("OTEL_SDK_DISABLED")))
	if value != "" && value != "true" && value != "false" {
		log.Warn("OTEL_SDK_DISABLED is ignored; use true or false")
	}
	return value == "true"
}

// endpointFromEnvironment returns the URL to which OpenTelemetry's variables send spans over HTTP, or "".
func endpointFromEnvironment(log *slog.Logger) string {
	exporters := strings.ToLower(cmp.Or(os.Getenv("OTEL_TRACES_EXPORTER"), "otlp"))
	endpoint := exporterVariable("ENDPOINT")
	switch {
	case !strings.Contains(exporters, "otlp") || endpoint == "":
		return ""
	case strings.EqualFold(exporterVariable("PROTOCOL"), "grpc"):
		log.Warn("tracing is off, because OTEL_EXPORTER_OTLP_PROTOCOL asks for gRPC and this node sends OTLP over HTTP; " +
			"set tracing.otlp-endpoint to the collector's HTTP port, usually 4318")
		return ""
	case os.Getenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT") == "": // The general variable holds a base URL.
		return strings.TrimRight(endpoint, "/") + tracesPath
	}
	return endpoint
}

// exporterVariable returns a variable of the OTLP exporter. Its form for traces overrides the general one.
func exporterVariable(name string) string {
	return strings.TrimSpace(cmp.Or(os.Getenv("OTEL_EXPORTER_OTLP_TRACES_"+name), os.Getenv("OTEL_EXPORTER_OTLP_"+name)))
}
