package replica

import "time"

var processStart = time.Now()

// SteadyClock reads a clock that does not step, and on Linux goes on while the machine is suspended.
//
// Go's own clock can be before the start of the process only where it is virtual, in a bubble of testing/synctest.
// Timers then use that clock, so deadlines must, too.
func SteadyClock() time.Duration {
	now := time.Now()
	if now.Before(processStart) {
		return time.Duration(now.UnixNano())
	}
	return system(now)
}
