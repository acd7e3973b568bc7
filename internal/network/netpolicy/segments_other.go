//go:build !linux

package netpolicy

import "syscall"

// NarrowSegments does nothing on this system. If a path drops large messages, the protocol requests smaller ones.
func NarrowSegments(_, _ string, _ syscall.RawConn) error { return nil }
