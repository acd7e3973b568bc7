package tracing

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"rescind/internal/testing/leaks"
)

func TestBadVariablesAreNamedWithoutTheirValues(t *testing.T) {
	const prefix = "OTEL_EXPORTER_OTLP_"
	collector := httptest.NewServer(http.NotFoundHandler())
	defer collector.Close()
	address := collector.Listener.Addr().String()
	secret := leaks.Secret("a variable")
	fill := strings.NewReplacer("SECRET", secret, "ADDRESS", address).Replace

	for _, c := range []struct{ name, value, want string }{
		{"HEADERS", "api-key:SECRET", `variable=` + prefix + `HEADERS problem="parse headers: write name=value`},
		{"HEADERS", "a=b,Authorization: Basic SECRET==", "variable=" + prefix + "HEADERS "},
		{"HEADERS", "api-key=SECRET%zz", "variable=" + prefix + "HEADERS "},
		{"HEADERS", "api-key=SECRET,", "variable=" + prefix + "HEADERS "},
		{"HEADERS", "api-key=SECRET%0Ax", "invalid header field value"},
		{"TRACES_HEADERS", "api-key:SECRET", "variable=" + prefix + "TRACES_HEADERS "},
		{"CLIENT_KEY", "-----BEGIN PRIVATE KEY-----SECRET", prefix + `CLIENT_KEY problem="read tls client key: `},
		{"CERTIFICATE", "exporter.go", "failed to append certificate"},
		{"TIMEOUT", "10s", "variable=" + prefix + `TIMEOUT problem="parse duration"`},
		{"ENDPOINT", "http://user:SECRET%zz@ADDRESS", "variable=" + prefix + `ENDPOINT problem="parse url"`},
		{"TRACES_ENDPOINT", "http://user:SECRET@ADDRESS/spans?key=SECRET", "404"},
		{"TRACES_ENDPOINT", "http://user:SECRET/x@ADDRESS", "is not a URL"},
		{"TRACES_ENDPOINT", "http://user:x@ADDRESS/SECRET@ADDRESS", "an @ after its host"},
		{"TRACES_ENDPOINT", "http://user:x@ADDRESS?SECRET@ADDRESS", "an @ after its host"},
		{"TRACES_ENDPOINT", "http://user:x@ADDRESS#SECRET@ADDRESS", "an @ after its host"},
		{"TRACES_ENDPOINT", "http://ADDRESS/a%40b", "404"},
	} {
		t.Run(c.name+"="+c.value, func(t *testing.T) {
			t.Setenv(prefix+"TRACES_ENDPOINT", collector.URL)
			t.Setenv(prefix+"CLIENT_CERTIFICATE", "exporter.go") // The exporter reads the key only beside this file.
			t.Setenv(prefix+c.name, fill(c.value))

			var log strings.Builder
			tracer, err := Open("", "node-1", "v0", slog.New(slog.NewTextHandler(&log, nil)))
			if err != nil {
				t.Fatal(err)
			}
			tracer.Handler(http.NotFoundHandler()).ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("GET", "/", nil))
			err = tracer.Close(t.Context())

			output := fmt.Sprint(log.String(), err)
			if form := leaks.Find(output, []byte(secret)); form != "" || !strings.Contains(output, c.want) {
				t.Errorf("the output must have %q, and not the secret (%s):\n%s", c.want, form, output)
			}
		})
	}
}
