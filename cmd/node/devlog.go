package main

import (
	"context"
	"log/slog"
	"slices"
	"strings"
)

// harmlessInDev holds the beginnings of the warnings that mean trouble in a deployment, but not in 'rescind dev'.
var harmlessInDev = []string{
	"started an empty revocation list", // The demo is meant to start without logouts.
	"gossip: could not join a seed",    // All nodes stop at once, and one of them may be joining another just then.
}

// devLog logs the warnings of harmlessInDev at the level info.
type devLog struct{ slog.Handler }

func (l devLog) WithAttrs(attrs []slog.Attr) slog.Handler { return devLog{l.Handler.WithAttrs(attrs)} }
func (l devLog) WithGroup(name string) slog.Handler       { return devLog{l.Handler.WithGroup(name)} }

func (l devLog) Handle(ctx context.Context, r slog.Record) error {
	begins := func(prefix string) bool { return strings.HasPrefix(r.Message, prefix) }
	if slices.ContainsFunc(harmlessInDev, begins) {
		r.Level = slog.LevelInfo
		if !l.Enabled(ctx, r.Level) {
			return nil
		}
	}
	return l.Handler.Handle(ctx, r)
}
