//go:build amd64 || arm64

package rawsocket

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"os"
	"strconv"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/net/ipv4"
)

// Reader reads from a socket. It is not safe for concurrent use.
type Reader struct {
	conn    syscall.RawConn
	tryRead func(fd uintptr) bool // This holds r.receive, so that Read does not allocate a method value.

	// These are the argument and the results of receive.
	buf   []byte
	size  uintptr
	from  syscall.RawSockaddrInet6 // It is large enough for an IPv4 address too.
	errno syscall.Errno
}

// NewReader returns a Reader for conn.
func NewReader(conn syscall.Conn) *Reader {
	r := new(Reader)
	r.conn, _ = conn.SyscallConn() // It fails only if conn is nil.
	r.tryRead = r.receive
	return r
}

// Read is like net.UDPConn.ReadFromUDPAddrPort. An IPv6 zone is given as its number.
func (r *Reader) Read(buf []byte) (int, netip.AddrPort, error) {
	r.buf = buf
	if err := r.conn.Read(r.tryRead); err != nil {
		return 0, netip.AddrPort{}, err
	}
	if r.errno != 0 {
		return 0, netip.AddrPort{}, os.NewSyscallError("recvfrom", r.errno)
	}
	return int(r.size), r.sender(), nil
}

// receive reads one datagram. It returns false if none is waiting.
func (r *Reader) receive(fd uintptr) bool {
	fromSize := uint32(syscall.SizeofSockaddrInet6)
	r.size, _, r.errno = syscall.RawSyscall6(syscall.SYS_RECVFROM, fd,
		uintptr(unsafe.Pointer(unsafe.SliceData(r.buf))), uintptr(len(r.buf)), syscall.MSG_DONTWAIT,
		uintptr(unsafe.Pointer(&r.from)), uintptr(unsafe.Pointer(&fromSize)))
	return r.errno != syscall.EAGAIN
}

func (r *Reader) sender() netip.AddrPort {
	port := binary.BigEndian.Uint16(binary.NativeEndian.AppendUint16(nil, r.from.Port))
	if r.from.Family == syscall.AF_INET {
		return netip.AddrPortFrom(netip.AddrFrom4((*syscall.RawSockaddrInet4)(unsafe.Pointer(&r.from)).Addr), port)
	}
	addr := netip.AddrFrom16(r.from.Addr)
	if r.from.Scope_id != 0 {
		addr = addr.WithZone(strconv.Itoa(int(r.from.Scope_id)))
	}
	return netip.AddrPortFrom(addr, port)
}

// Writer writes to a socket, and never waits for its send buffer. It is safe for concurrent use.
//
// Linux charges a datagram to its socket while the datagram waits for ARP or neighbour discovery, which takes seconds
// for a dead host on the same subnet. One dead host can fill the whole buffer, and would then delay the datagrams to
// all live hosts. While the buffer is full, a Writer therefore uses a spare socket with another source port, and
// replaces the spare whenever that is full too. The kernel bounds the datagrams that wait for each host.
type Writer struct {
	local *net.UDPAddr
	raw   syscall.RawConn
	conn  *ipv4.PacketConn // Its WriteBatch works for both address families.

	mu    sync.Mutex // mu guards the fields below.
	spare *ipv4.PacketConn
	batch []ipv4.Message
}

// NewWriter returns a Writer for conn. The caller must close conn, and then the Writer.
func NewWriter(conn *net.UDPConn) *Writer {
	raw, _ := conn.SyscallConn() // It fails only if conn is nil.
	return &Writer{local: &net.UDPAddr{IP: conn.LocalAddr().(*net.UDPAddr).IP}, raw: raw, conn: ipv4.NewPacketConn(conn)}
}

// WriteAll sends msg to each address, and calls failed for each write that fails. failed must not use the Writer.
func (w *Writer) WriteAll(msg []byte, to []netip.AddrPort, failed func(netip.AddrPort, error)) {
	if len(to) == 1 && to[0].Addr().Is4() && w.tryWrite(msg, to[0]) {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	buffers := [][]byte{msg}
	w.batch = w.batch[:0]
	for _, addr := range to {
		w.batch = append(w.batch, ipv4.Message{Buffers: buffers, Addr: net.UDPAddrFromAddrPort(addr)})
	}
	for next := 0; next < len(to); {
		// WriteBatch stops at the first write that fails. It returns that write's error only if it has sent nothing, so the
		// next iteration retries the write and gets the error.
		sent, err := w.conn.WriteBatch(w.batch[next:], syscall.MSG_DONTWAIT)
		if errors.Is(err, syscall.EAGAIN) {
			sent, err = w.writeSpareLocked(w.batch[next:])
		}
		if err != nil {
			failed(to[next], err)
		}
		next += max(sent, 1)
	}
}

// tryWrite sends one datagram over IPv4, and reports whether that worked. Like Reader.Read, it uses a raw system call,
// because a replica wakes up only to read a logout and to acknowledge it.
func (w *Writer) tryWrite(msg []byte, to netip.AddrPort) bool {
	addr := syscall.RawSockaddrInet4{Family: syscall.AF_INET, Addr: to.Addr().As4()}
	addr.Port = binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, to.Port()))
	return trySend(w.raw, msg, unsafe.Pointer(&addr), syscall.SizeofSockaddrInet4) == len(msg)
}

// trySend returns how many bytes of msg the socket has taken at once, or -1 after an error. For a connected socket, the
// address to is nil.
func trySend(conn syscall.RawConn, msg []byte, to unsafe.Pointer, toSize uintptr) int {
	sent := -1
	_ = conn.Control(func(fd uintptr) { // It fails only if the socket is closed.
		n, _, _ := syscall.RawSyscall6(syscall.SYS_SENDTO, fd,
			uintptr(unsafe.Pointer(unsafe.SliceData(msg))), uintptr(len(msg)), syscall.MSG_DONTWAIT, uintptr(to), toSize)
		sent = int(n)
	})
	return sent
}

func (w *Writer) writeSpareLocked(batch []ipv4.Message) (sent int, err error) {
	if w.spare != nil {
		if sent, err = w.spare.WriteBatch(batch, syscall.MSG_DONTWAIT); !errors.Is(err, syscall.EAGAIN) {
			return sent, err
		}
	}
	fresh, err := net.ListenUDP("udp", w.local)
	if err != nil {
		return 0, err
	}
	w.closeSpareLocked()
	w.spare = ipv4.NewPacketConn(fresh)
	return w.spare.WriteBatch(batch, syscall.MSG_DONTWAIT)
}

func (w *Writer) closeSpareLocked() {
	if w.spare != nil {
		w.spare.Close() // The kernel still sends the datagrams that it has accepted.
		w.spare = nil
	}
}

// Close closes the spare socket.
func (w *Writer) Close() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.closeSpareLocked()
}
