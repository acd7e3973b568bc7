//go:build !linux

package transport

// backlogged always returns false, because only the Linux implementation can inspect the socket's queue.
func (*transport) backlogged() bool { return false }
