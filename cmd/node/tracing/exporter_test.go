package tracing

import (
	"bytes"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// TestSpansReachTheConfiguredURL records what the exporter sends. .ci/nightly traces sends it to a real collector.
func TestSpansReachTheConfiguredURL(t *testing.T) {
	const base = "OTEL_EXPORTER_OTLP_ENDPOINT=URL "
	for _, c := range []struct{ setting, environment, want string }{
		{"URL", "", "/v1/traces"},
		{"URL/", "", "/v1/traces"},
		{"URL/otlp/spans", "", "/otlp/spans"},
		{"URL", "OTEL_EXPORTER_OTLP_HEADERS=api-key=k", "/v1/traces k"},
		{"URL", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=URL/other OTEL_EXPORTER_OTLP_PROTOCOL=grpc", "/v1/traces"},
		{"", base, "/v1/traces"},
		{"", "OTEL_EXPORTER_OTLP_ENDPOINT=URL/otlp", "/otlp/v1/traces"},
		{"", base + "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=URL/spans", "/spans"},
		{"", base + "OTEL_EXPORTER_OTLP_PROTOCOL=http/json", "/v1/traces"},
		{"", "", ""},
		{"", base + "OTEL_SDK_DISABLED=true", ""},
		{"", base + "OTEL_TRACES_EXPORTER=none", ""},
		{"", base + "OTEL_EXPORTER_OTLP_PROTOCOL=grpc", ""},
	} {
		t.Run(c.setting+" "+c.environment, func(t *testing.T) {
			received := make(chan string, 1)
			server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if body, _ := io.ReadAll(r.Body); bytes.Contains(body, []byte("node-1")) {
					received <- strings.TrimSpace(r.URL.Path + " " + r.Header.Get("Api-Key"))
				}
			}))
			defer server.Close()
			t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", "")
			t.Setenv("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "")
			for _, variable := range strings.Fields(strings.ReplaceAll(c.environment, "URL", server.URL)) {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv(name, value)
			}
			tracer, err := Open(strings.Replace(c.setting, "URL", server.URL, 1), "node-1", "v0", slog.New(slog.DiscardHandler))
			if err != nil {
				t.Fatal(err)
			}
			tracer.Handler(http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil))
			if err := tracer.Close(t.Context()); err != nil {
				t.Fatal(err)
			}
			close(received)
			if got := <-received; got != c.want {
				t.Errorf("the collector got %q; want %q", got, c.want)
			}
		})
	}
}
