package admission

import "log/slog"

// Room is an alias of Limiter for call sites that are being converted.
type Room = Limiter

// NewRoom calls NewLimiter.
func NewRoom(name string, capacity int64, log *slog.Logger) *Limiter {
	return NewLimiter(name, capacity, log)
}
