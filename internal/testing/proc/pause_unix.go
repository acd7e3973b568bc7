//go:build unix

package proc

import (
	"os/exec"
	"syscall"
)

// Pause stops the process and its children, like a suspended machine.
func (p *Process) Pause() error { return p.sendSignal(syscall.SIGSTOP) }

// Continue ends a pause.
func (p *Process) Continue() error { return p.sendSignal(syscall.SIGCONT) }

func (p *Process) sendSignal(sig syscall.Signal) error {
	err := p.Signal(sig) // first, so that it starts no more children
	ids, _ := children(p.ID())
	for _, id := range ids {
		_ = syscall.Kill(id, sig) // it may have ended
	}
	return err
}

// RunAs makes cmd run as another user.
func RunAs(cmd *exec.Cmd, uid, gid uint32) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: gid}}
}
