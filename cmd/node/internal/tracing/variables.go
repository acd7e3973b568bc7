package tracing

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/go-logr/logr"
)

// variableLog is the logger of OpenTelemetry, which reports to it the variables that it cannot use. Its default logger
// prints the path of a file that it cannot read, and that may be a key in place of its file. variableLog names the
// variable instead.
type variableLog struct{ log *slog.Logger }

// Error logs a problem. The pairs begin with a variable's name, or with its value, which err may repeat.
func (l variableLog) Error(err error, problem string, pairs ...any) {
	if len(pairs) == 0 { // These errors are about the content of a certificate's file, and do not quote it.
		l.log.Warn("OpenTelemetry ignores a setting", "problem", problem, "error", err)
		return
	}

	if strings.Contains(problem, "header") {
		problem += ": write name=value pairs, separate them with commas, and percent-encode the values"
	}
	if ofFile, is := errors.AsType[*fs.PathError](err); is {
		problem += ": " + ofFile.Err.Error()
	}
	l.log.Warn("OpenTelemetry ignores a variable, or a part of it", "variable", variableOf(pairs), "problem", problem)
}

// variableOf names the variable that the pairs of an error are about.
func variableOf(pairs []any) string {
	if len(pairs) < 2 {
		return ""
	}
	text, _ := pairs[1].(string)
	if pairs[0] == "environment variable" {
		return text
	}
	return strings.Join(variablesWith(text), " or ")
}

// variablesWith returns the names of the exporter's variables whose values contain part.
func variablesWith(part string) (names []string) {
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "OTEL_EXPORTER_OTLP_") && strings.Contains(value, part) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Like the default logger, variableLog logs only errors.

func (variableLog) Init(logr.RuntimeInfo)            {}
func (variableLog) Enabled(int) bool                 { return false }
func (variableLog) Info(int, string, ...any)         {}
func (l variableLog) WithValues(...any) logr.LogSink { return l }
func (l variableLog) WithName(string) logr.LogSink   { return l }
