package replica

import "context"

type importKey struct{}

// AsImport marks the revocations that are made with the returned context as rows of an import. No user waits for such
// a row, so a node does not send it urgently, and does not wait until every replica enforces it.
func AsImport(ctx context.Context) context.Context { return context.WithValue(ctx, importKey{}, true) }

// IsImport reports whether ctx comes from AsImport.
func IsImport(ctx context.Context) bool { return ctx.Value(importKey{}) != nil }
