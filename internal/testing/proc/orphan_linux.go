package proc

import (
	"os/exec"
	"syscall"
)

// endWithParent has the kernel kill the program when this process ends, as a test binary does at its timeout, without
// any cleanup. The kernel really watches the calling thread, which Go ends only if a goroutine ends while it is locked
// to that thread. So a test that calls runtime.LockOSThread must unlock it.
func endWithParent(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = new(syscall.SysProcAttr)
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
}
