//go:build !(linux && (amd64 || arm64)) || race

package rawsocket

import "net"

// Stream returns conn itself. The race detector needs that too: it learns only from ordinary system calls that a write
// happens before the read of its data.
func Stream(conn *net.TCPConn) net.Conn { return conn }
