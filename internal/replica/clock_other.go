//go:build !linux

package replica

import "time"

// system reads Go's monotonic clock, which on this system may stop while the
// machine is suspended. Rescind guarantees its staleness bound for Linux only.
func system(now time.Time) time.Duration { return now.Sub(processStart) + time.Second }
