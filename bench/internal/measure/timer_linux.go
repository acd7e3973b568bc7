package measure

import (
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// preciseTimer sleeps with microsecond precision. In an idle process, time.Sleep rounds up to a millisecond, which is
// as long as the delays being measured. A kernel timer wakes the goroutine as a network packet would, without spinning.
// A preciseTimer is not safe for concurrent use.
type preciseTimer struct{ timer *os.File }

func newPreciseTimer() (*preciseTimer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("timerfd_create", err)
	}
	return &preciseTimer{os.NewFile(uintptr(fd), "timer")}, nil
}

func (n *preciseTimer) sleep(d time.Duration) {
	if d <= 0 {
		return
	}
	conn, err := n.timer.SyscallConn()
	if err != nil {
		return // closed
	}
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(d.Nanoseconds())}
	err = conn.Control(func(fd uintptr) { _ = unix.TimerfdSettime(int(fd), 0, &spec, nil) }) // cannot fail here
	var expirations [8]byte
	if err == nil {
		_, _ = n.timer.Read(expirations[:]) // waking early is harmless
	}
}

func (n *preciseTimer) close() { n.timer.Close() }
