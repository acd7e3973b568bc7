//go:build !linux

package proc

import "os/exec"

// endWithParent does nothing, because only Linux offers it.
func endWithParent(*exec.Cmd) {}
