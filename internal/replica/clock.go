package replica

import "time"

var processStart = time.Now()

// SteadyClock reads a clock that does not step, and on Linux goes on while the machine is suspended.
//
// Go's own clock lacks a monotonic reading only where it is virtual, in a bubble of testing/synctest. Timers then use
// that clock, so deadlines must, too.
func SteadyClock() time.Duration { return SteadyAt(time.Now()) }

// SteadyAt is SteadyClock for a caller that has just called time.Now, with the result now.
func SteadyAt(now time.Time) time.Duration {
	if isVirtual := now == now.Round(0); isVirtual { // Round(0) removes only the monotonic reading.
		return time.Duration(now.UnixNano())
	}
	return system(now)
}
