package httpapi

import (
	"bytes"
	"log"
	"log/slog"
	"sync/atomic"
	"time"

	"rescind/internal/base/telemetry"
)

const (
	// serverLogEvery is the shortest time between two log lines of the same kind.
	serverLogEvery = time.Second

	// maxServerLine bounds the length of a line, which may quote a client.
	maxServerLine = 512
)

// serverLog receives net/http's messages about faulty connections. Any client can cause them, so serverLog limits
// their rate. Failed TLS handshakes are limited separately from other messages, and counted.
type serverLog struct {
	log        *slog.Logger
	handshakes *atomic.Uint64 // counts failed TLS handshakes
	limiter    telemetry.LogLimiter
}

func newServerLog(l *slog.Logger, handshakes *atomic.Uint64) *log.Logger {
	out := &serverLog{log: l, handshakes: handshakes, limiter: telemetry.LogLimiter{Period: serverLogEvery}}
	return log.New(out, "", 0)
}

// Write receives one line at a time.
func (s *serverLog) Write(line []byte) (int, error) {
	kind := "other"
	if bytes.Contains(line, []byte("TLS handshake error")) {
		s.handshakes.Add(1)
		kind = "handshake"
	}
	text := string(bytes.TrimSpace(line[:min(len(line), maxServerLine)]))
	s.limiter.Do(time.Now(), kind, func(muted int) { s.log.Warn(text, "muted", muted) })
	return len(line), nil
}
