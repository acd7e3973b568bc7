//go:build unix

package stream

import (
	"net"
	"syscall"
)

// nonBlockingWriter returns a function that writes as many bytes as conn's socket accepts without blocking, and returns
// their number. The function returns 0 on any error, and is not safe for concurrent use.
func nonBlockingWriter(conn net.Conn) func(p []byte) int {
	// A type that wraps a socket may change the bytes in its Write method, so only a plain socket is written directly.
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return writeNothing
	}
	socket, err := tcp.SyscallConn()
	if err != nil {
		return writeNothing
	}
	// These variables and the callback are shared by all calls, so that a call allocates nothing.
	var unsent []byte
	var written int
	tryOnce := func(fd uintptr) (done bool) {
		written, _ = syscall.Write(int(fd), unsent) // #nosec G115 -- a file descriptor fits an int
		return true
	}
	return func(p []byte) int {
		unsent, written = p, 0
		_ = socket.Write(tryOnce) // after an error, written is still 0
		unsent = nil
		return max(written, 0)
	}
}
