//go:build unix

package propagation

import (
	"syscall"
	"time"

	"rescind/bench/internal/report"
)

// Usage reports the resource use of the helper process.
func (*Helper) Usage(_ bool, u *Usage) error {
	var used syscall.Rusage
	err := syscall.Getrusage(syscall.RUSAGE_SELF, &used)
	*u = Usage{
		CPU:      time.Duration(used.Utime.Nano() + used.Stime.Nano()),
		Switches: int64(used.Nvcsw),
		Resident: report.ProcBytes("self/status", "VmRSS"),
	}
	return err
}
