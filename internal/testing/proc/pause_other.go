//go:build !unix

package proc

import (
	"errors"
	"os/exec"
)

var errNoPause = errors.New("pausing a process needs Linux or macOS")

// Pause is not possible here.
func (p *Process) Pause() error { return errNoPause }

// Continue is not possible here.
func (p *Process) Continue() error { return errNoPause }

// RunAs does nothing: here nobody is root.
func RunAs(*exec.Cmd, uint32, uint32) {}
