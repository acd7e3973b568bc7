//go:build !(linux && (amd64 || arm64))

package rawsocket

import (
	"net"
	"net/netip"
)

// Reader reads from a socket. It is not safe for concurrent use.
type Reader struct{ conn *net.UDPConn }

// NewReader returns a Reader for conn.
func NewReader(conn *net.UDPConn) *Reader { return &Reader{conn} }

// Read is like net.UDPConn.ReadFromUDPAddrPort.
func (r *Reader) Read(buf []byte) (int, netip.AddrPort, error) {
	return r.conn.ReadFromUDPAddrPort(buf)
}

// Writer writes to a socket. It is safe for concurrent use.
type Writer struct{ conn *net.UDPConn }

// NewWriter returns a Writer for conn.
func NewWriter(conn *net.UDPConn) *Writer { return &Writer{conn} }

// WriteAll sends msg to each address, and calls failed for each write that fails.
func (w *Writer) WriteAll(msg []byte, to []netip.AddrPort, failed func(netip.AddrPort, error)) {
	for _, addr := range to {
		if _, err := w.conn.WriteToUDPAddrPort(msg, addr); err != nil {
			failed(addr, err)
		}
	}
}

// Close does nothing on this system.
func (w *Writer) Close() {}
