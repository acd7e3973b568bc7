package forwardauth

import "sync/atomic"

// LimitStats counts the gRPC requests that were refused before they reached an [Authorizer], by the limit that they
// exceeded. Package extauthz increments the counters and package metrics exports them. The type is defined here so
// that package httpapi does not depend on gRPC.
type LimitStats struct {
	Size     atomic.Uint64 // The message was too large.
	Elements atomic.Uint64 // The message had too many headers, context extensions and metadata entries.
	Depth    atomic.Uint64 // The message was nested too deeply, or used proto2 groups.
	Headers  atomic.Uint64 // The call's own gRPC headers were too many or too long.
}
