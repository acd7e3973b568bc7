//go:build !unix

package launch

import "syscall"

// This system has no signals that freeze and thaw a process, so a test that sends one fails.
const (
	freezeSignal = syscall.Signal(-1)
	thawSignal   = syscall.Signal(-1)
)
