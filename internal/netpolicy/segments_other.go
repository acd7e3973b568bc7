//go:build !linux

package netpolicy

import "syscall"

// NarrowSegments does nothing on this system: what its path does not carry is
// asked for in smaller parts.
func NarrowSegments(_, _ string, _ syscall.RawConn) error { return nil }
