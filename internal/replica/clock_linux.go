package replica

import (
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

var machine = bootClock{read: bootTime}

// system returns CLOCK_BOOTTIME, which unlike Go's monotonic clock counts suspended time.
func system(now time.Time) time.Duration {
	return machine.at(now.Sub(processStart), time.Duration(now.UnixNano()))
}

// bootTime returns a lower bound on how far CLOCK_BOOTTIME is ahead of the time since processStart.
func bootTime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &t); err != nil {
		panic("clock: this kernel has no CLOCK_BOOTTIME: " + err.Error()) // since Linux 2.6.39
	}
	return time.Duration(t.Nano()) - time.Since(processStart)
}

// bootClock avoids the system call that reading CLOCK_BOOTTIME takes. That clock diverges from the monotonic clock only
// while the machine is suspended, and the wall clock then diverges too. So bootClock asks the kernel when the wall
// clock has diverged from the monotonic clock, and also once a second, in case a step of the wall clock has hidden
// that.
type bootClock struct {
	read func() (lead time.Duration)

	// These values hold how far the boot clock and the wall clock were ahead of the monotonic clock, and the monotonic
	// time of that reading. boot never decreases and is stored first, so a reader that finds wall up to date also finds
	// boot up to date.
	boot, wall, asOf atomic.Int64
}

// at is safe for concurrent use, and neither waits nor allocates: checks call it.
func (c *bootClock) at(monotonic, wall time.Duration) time.Duration {
	parted := wall - monotonic - time.Duration(c.wall.Load())
	if parted.Abs() > time.Millisecond || monotonic-time.Duration(c.asOf.Load()) > time.Second {
		lead := int64(c.read())
		for old := c.boot.Load(); old < lead && !c.boot.CompareAndSwap(old, lead); {
			old = c.boot.Load()
		}
		c.wall.Store(int64(wall - monotonic))
		c.asOf.Store(int64(monotonic))
	}
	return monotonic + time.Duration(c.boot.Load())
}
