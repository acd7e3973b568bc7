package replica

import "context"

type importKey struct{}

// AsImport marks the revocations that are made with the returned context as rows of an import. No user waits for such
// a row, so a node spares it the measures that make a logout take effect everywhere at once.
func AsImport(ctx context.Context) context.Context { return context.WithValue(ctx, importKey{}, true) }

// IsImport reports whether ctx comes from AsImport.
func IsImport(ctx context.Context) bool { return ctx.Value(importKey{}) != nil }
