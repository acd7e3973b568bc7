package diskstore

import "rescind/internal/storage/durable"

// The types that all stores share. Package durable documents them.
type (
	Batch     = durable.Batch
	Clock     = durable.Clock
	Identity  = durable.Identity
	Note      = durable.Note
	Position  = durable.Position
	Stats     = durable.Stats
	Watermark = durable.Watermark
)

// The errors that all stores share.
var (
	ErrOtherCluster = durable.ErrOtherCluster
	ErrFormat       = durable.ErrFormat
	ErrFailed       = durable.ErrFailed
	ErrClosed       = durable.ErrClosed
)
