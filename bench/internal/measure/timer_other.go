//go:build !linux

package measure

import "time"

// preciseTimer sleeps, on this system no more precisely than time.Sleep.
type preciseTimer struct{}

func newPreciseTimer() (*preciseTimer, error) { return &preciseTimer{}, nil }

func (*preciseTimer) nap(d time.Duration) { time.Sleep(d) }

func (*preciseTimer) close() {}
