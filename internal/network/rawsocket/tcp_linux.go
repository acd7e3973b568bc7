//go:build (amd64 || arm64) && !race

package rawsocket

import (
	"errors"
	"net"
	"os"
)

// Stream returns conn with raw reads and writes. It allows one reader and one writer at a time. Unlike conn, it waits
// for data even if the buffer is empty, and applies a write's deadline only once the send buffer is full.
func Stream(conn *net.TCPConn) net.Conn { return stream{Conn: conn, reader: NewReader(conn)} }

type stream struct {
	net.Conn
	reader *Reader
}

func (s stream) Read(buf []byte) (int, error) {
	n, _, err := s.reader.Read(buf)
	_, isKernelError := errors.AsType[*os.SyscallError](err) // The kernel reports an error, such as a reset, only once.
	if n > 0 || isKernelError {
		return n, err
	}
	return s.Conn.Read(buf) // Package net reports the stream's end, a deadline or a Close in its usual form.
}

func (s stream) Write(buf []byte) (int, error) {
	sent := max(0, trySend(s.reader.conn, buf, nil, 0))
	if sent == len(buf) {
		return sent, nil
	}
	rest, err := s.Conn.Write(buf[sent:]) // Package net waits for the send buffer, or reports the broken connection.
	return sent + rest, err
}
