package follower

import (
	"time"

	"rescind/internal/protocol/nodeapi"
)

var _ nodeapi.Own = (*Node)(nil)

// HasStrictMode returns true, because only a call of Consume shows whether the parent has strict mode. It is not for
// applications.
func (*Node) HasStrictMode() bool { return true }

// ExpectMaxStaleness does nothing, because a follower does not adapt to the limits of checks. It is not for
// applications.
func (*Node) ExpectMaxStaleness(time.Duration) {}
