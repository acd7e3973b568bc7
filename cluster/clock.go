package cluster

import (
	"time"

	"rescind/internal/replica"
)

// steady reads a clock that does not step and goes on while the machine is suspended.
func steady() time.Duration { return replica.SteadyClock() }
