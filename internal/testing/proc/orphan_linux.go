package proc

import (
	"os/exec"
	"syscall"
)

// endWithParent has the kernel kill the program when this process ends, as a test binary does at its timeout, without
// any cleanup.
func endWithParent(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = new(syscall.SysProcAttr)
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
}
