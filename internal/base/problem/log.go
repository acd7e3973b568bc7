package problem

import (
	"log/slog"
	"net/http"
	"runtime"
	"runtime/debug"
)

// OfNode reports whether err is a fault of the node and says nothing about the token. A 401 or an "inactive" would then
// be a guess.
func OfNode(err error) bool { return Of(err).Status == http.StatusServiceUnavailable }

// Log logs the error with which r failed, if clients get no description of it.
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

// Survive must be deferred by each goroutine that a handler starts. The server recovers only a panic of the handler's
// own goroutine, and any other would end the process. failed, which may be nil, is called after a panic.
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
