package transport

import "golang.org/x/sys/unix"

// backlogged reports whether a datagram is waiting in the socket (see SIOCINQ in udp(7)). It returns false for a
// closed socket.
func (t *transport) backlogged() (waits bool) {
	if conn, err := t.udp.SyscallConn(); err == nil {
		_ = conn.Control(func(fd uintptr) {
			size, err := unix.IoctlGetUint32(int(fd), unix.SIOCINQ)
			waits = err == nil && size > 0
		})
	}
	return waits
}
