//go:build !linux

package transport

// backlogged reports whether a datagram is known to wait in the socket. Only Linux is asked.
func (*transport) backlogged() bool { return false }
