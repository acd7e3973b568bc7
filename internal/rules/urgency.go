package rules

import "context"

// A node repeats at most MaxResent urgent records at a time. That many fit into one datagram together with the MACs of
// MaxResentMembers peers.
const MaxResent, MaxResentMembers = 16, 64

type (
	importKey    struct{}
	urgentUseKey struct{}
	refreshKey   struct{}
	rotationKey  struct{}
)

// AsImport marks the revocations that are made with the returned context as rows of an import. No user waits for such
// a row, so a node does not send it urgently, and does not wait until every replica enforces it.
func AsImport(ctx context.Context) context.Context { return context.WithValue(ctx, importKey{}, true) }

// IsImport reports whether ctx comes from AsImport.
func IsImport(ctx context.Context) bool { return ctx.Value(importKey{}) != nil }

// AsUrgentUse makes a replica in memory treat the use of a one-time token like a logout: the call waits briefly until
// every replica knows of the use. Other uses do not wait, because a DPoP proof is one for each request.
func AsUrgentUse(ctx context.Context) context.Context {
	return context.WithValue(ctx, urgentUseKey{}, true)
}

// IsUrgentUse reports whether ctx comes from AsUrgentUse.
func IsUrgentUse(ctx context.Context) bool { return ctx.Value(urgentUseKey{}) != nil }

// AsRefresh marks revocations as those that record the use of a refresh token. They end no session, and a repeat of the
// token passes for some seconds anyway, so a replica with a database does not wait until every replica enforces them.
func AsRefresh(ctx context.Context) context.Context {
	return context.WithValue(ctx, refreshKey{}, true)
}

// IsRefresh reports whether ctx comes from AsRefresh or AsRotation.
func IsRefresh(ctx context.Context) bool { return ctx.Value(refreshKey{}) != nil }

// AsRotation is AsRefresh for a guard's Rotate, which succeeds without its records if it must. A node therefore keeps
// those records out of the last quarter of its list, which logouts need.
func AsRotation(ctx context.Context) context.Context {
	return context.WithValue(AsRefresh(ctx), rotationKey{}, true)
}

// IsRotation reports whether ctx comes from AsRotation.
func IsRotation(ctx context.Context) bool { return ctx.Value(rotationKey{}) != nil }
