package netpolicy

import (
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"
)

// MaxSegment limits the payload of a TCP segment in both directions, because it is announced in the handshake. With its
// headers, a segment fits in 1,280 bytes, which every IPv6 path carries. Larger segments vanish on a path that has a
// smaller MTU than its ends assume and that drops ICMP. Any message larger than one segment would then hang for ever.
// Rescind's datagrams are equally small.
const MaxSegment = 1200

// NarrowSegments is a Control function of net. Segments on loopback stay as they are. The connection proceeds even if
// the kernel refuses the option.
func NarrowSegments(_, address string, conn syscall.RawConn) error {
	if addr, err := netip.ParseAddrPort(address); err == nil && addr.Addr().Unmap().IsLoopback() {
		return nil
	}
	return conn.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_MAXSEG, MaxSegment)
	})
}
