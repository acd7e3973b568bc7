package transport

import (
	"bytes"
	"context"
	"log"
	"log/slog"

	"rescind/internal/network/natsconn"
)

// debugLog returns a logger for memberlist that writes to slog at debug level. At a higher level, a flood of
// invalid packets would flood the log. Status reports the important events.
//
// Memberlist reports decryption failures only through its log, so the logger invokes the given callback for each such
// line.
func debugLog(to *slog.Logger, foreign func()) *log.Logger {
	return log.New(debugWriter{to, foreign}, "", 0)
}

type debugWriter struct {
	to      *slog.Logger
	foreign func()
}

// undecrypted is part of memberlist's error text for a message that was encrypted with an unknown key.
const undecrypted = "no installed keys could decrypt"

func (w debugWriter) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte(undecrypted)) {
		w.foreign()
	}
	if w.to.Enabled(context.Background(), slog.LevelDebug) {
		w.to.Debug(natsconn.Redact(string(bytes.TrimSpace(line))))
	}
	return len(line), nil
}
