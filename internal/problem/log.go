package problem

import (
	"log/slog"
	"net/http"
	"runtime"
	"runtime/debug"
)

// OfNode reports whether err says nothing about a token, only about the node: a 401 or
// an "inactive" would be a guess.
func OfNode(err error) bool { return Of(err).Status == http.StatusServiceUnavailable }

// Log logs an error by which r failed, if clients get no words about it.
func Log(log *slog.Logger, r *http.Request, err error) {
	if Of(err) == Unexpected {
		log.LogAttrs(r.Context(), slog.LevelError, "request failed",
			slog.String("endpoint", r.Pattern), slog.Any("error", err))
	}
}

// LogPanic logs where a panic was. The value is logged only if it comes from the
// runtime: any other may quote the request, and the request may hold a token.
func LogPanic(log *slog.Logger, r *http.Request, value any) {
	words := "withheld because it may contain request data"
	if err, ok := value.(runtime.Error); ok {
		words = err.Error()
	}
	log.LogAttrs(r.Context(), slog.LevelError, "panic",
		slog.String("endpoint", r.Pattern), slog.String("value", words), slog.String("stack", string(debug.Stack())))
}

// Survive is deferred by each goroutine that a handler starts: a server answers for a panic
// of the handler's own, and any other would end the process. failed, which may be nil, is
// called after one.
func Survive(log *slog.Logger, r *http.Request, failed func()) {
	value := recover()
	if value == nil {
		return
	}
	LogPanic(log, r, value)
	if failed != nil {
		failed()
	}
}
