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
// prints their values, and those hold credentials: headers, a URL with a password, or a key in place of its file.
// variableLog names the variables instead.
type variableLog struct{ log *slog.Logger }

// Error logs a problem. The pairs hold parts of a variable's value, which err may repeat.
func (l variableLog) Error(err error, problem string, pairs ...any) {
	if len(pairs) == 0 { // These errors are about the content of a certificate's file, and do not quote it.
		l.log.Warn("OpenTelemetry ignores a setting", "problem", problem, "error", err)
		return
	}

	suffix := ""
	if strings.Contains(problem, "header") {
		suffix = "_HEADERS"
		problem += ": write name=value pairs, separate them with commas, and percent-encode the values"
	}
	if ofFile, is := errors.AsType[*fs.PathError](err); is {
		problem += ": " + ofFile.Err.Error()
	}
	part, _ := pairs[len(pairs)-1].(string)
	l.log.Warn("OpenTelemetry ignores a variable, or a part of it",
		"variable", strings.Join(variablesWith(part, suffix), " or "), "problem", problem)
}

// variablesWith returns the names of the exporter's variables that end in suffix, and whose values contain part.
func variablesWith(part, suffix string) (names []string) {
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		isCandidate := strings.HasPrefix(name, "OTEL_EXPORTER_OTLP_") && strings.HasSuffix(name, suffix)
		if isCandidate && strings.Contains(value, part) {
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
