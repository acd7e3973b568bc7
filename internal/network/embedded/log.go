package embedded

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"rescind/internal/base/telemetry"
	"rescind/internal/network/natsconn"
)

// serverLog adapts the embedded server's log to slog. Notices become debug messages. Warnings and errors are
// rate-limited, because any client can provoke them.
type serverLog struct {
	to         *slog.Logger
	logLimiter telemetry.LogLimiter
	fatal      chan string // receives the first fatal error; has capacity 1
}

func newServerLog(to *slog.Logger) *serverLog {
	return &serverLog{to: to, logLimiter: telemetry.LogLimiter{Period: 5 * time.Second}, fatal: make(chan string, 1)}
}

func (l *serverLog) Noticef(format string, v ...any) { l.debug(format, v...) }
func (l *serverLog) Debugf(format string, v ...any)  { l.debug(format, v...) }
func (l *serverLog) Tracef(format string, v ...any)  { l.debug(format, v...) }
func (l *serverLog) Warnf(format string, v ...any)   { l.warn(format, v...) }
func (l *serverLog) Errorf(format string, v ...any)  { l.warn(format, v...) }

func (l *serverLog) Fatalf(format string, v ...any) {
	text := natsconn.Redact(fmt.Sprintf(format, v...))
	select {
	case l.fatal <- text:
	default:
		l.to.Error("embedded NATS server", "problem", text)
	}
}

func (l *serverLog) debug(format string, v ...any) {
	if l.to.Enabled(context.Background(), slog.LevelDebug) {
		l.to.Debug("embedded NATS server: " + natsconn.Redact(fmt.Sprintf(format, v...)))
	}
}

func (l *serverLog) warn(format string, v ...any) {
	text := natsconn.Redact(fmt.Sprintf(format, v...)) // Format now, because the arguments may change later.
	l.logLimiter.Do(time.Now(), format, func(muted int) {
		l.to.Warn("embedded NATS server", "problem", text, "muted", muted)
	})
}

// run periodically logs the messages that the rate limit has held back, until ctx ends.
func (l *serverLog) run(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case now := <-tick.C:
			l.logLimiter.Flush(now)
		case <-ctx.Done():
			return
		}
	}
}
