//go:build !linux

package measure

import "time"

// preciseTimer falls back to time.Sleep on systems without timerfd.
type preciseTimer struct{}

func newPreciseTimer() (*preciseTimer, error) { return &preciseTimer{}, nil }

func (*preciseTimer) sleep(d time.Duration) { time.Sleep(d) }

func (*preciseTimer) close() {}
