package netfault

import (
	"context"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// idleTimers holds values of *timer that are not running. The garbage collector closes those that the pool drops.
var idleTimers sync.Pool

// timer is a timerfd that Go's poller watches.
type timer struct {
	file *os.File
	fd   int
}

// sleepInKernel reports whether it has waited for all of d. It has not if ctx has ended, or if the kernel has no timer.
func sleepInKernel(ctx context.Context, d time.Duration) bool {
	t, isReused := idleTimers.Get().(*timer)
	if !isReused {
		fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
		if err != nil {
			return false
		}
		t = &timer{file: os.NewFile(uintptr(fd), "timer"), fd: fd}
	}

	if !t.wait(ctx, d) {
		t.file.Close()
		return false
	}
	idleTimers.Put(t)
	return true
}

// wait reports whether d has passed. If not, the timer must not be used again.
func (t *timer) wait(ctx context.Context, d time.Duration) bool {
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(d.Nanoseconds())}
	if unix.TimerfdSettime(t.fd, 0, &spec, nil) != nil {
		return false
	}

	stop := context.AfterFunc(ctx, func() { t.file.Close() })
	var expirations [8]byte
	_, err := t.file.Read(expirations[:])
	return stop() && err == nil
}
