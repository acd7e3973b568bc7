//go:build unix

package launch

import "syscall"

// These signals freeze and thaw a process.
const (
	freezeSignal = syscall.SIGSTOP
	thawSignal   = syscall.SIGCONT
)
