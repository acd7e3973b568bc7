package admission

import (
	"net"
	"net/netip"
	"sync"
)

const (
	// readBuffer and writeBuffer fix the kernel's socket buffers, in bytes. The kernel allocates twice these sizes.
	// By default it grows them to megabytes for a client that sends too fast or does not read.
	readBuffer  = 64 << 10
	writeBuffer = 128 << 10
)

// Listener limits the concurrent connections of inner. It resets connections beyond the limit at once. It returns
// nil if inner is nil.
func (l *Limiter) Listener(inner net.Listener) net.Listener {
	if l == nil || inner == nil {
		return inner
	}
	return &listener{Listener: inner, limiter: l}
}

type listener struct {
	net.Listener
	limiter *Limiter
}

// Accept returns the next connection that the limiter admits.
func (l *listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if admitted := l.limiter.Admit(conn); admitted != nil {
			return admitted, nil
		}
	}
}

// Admit acquires one unit for conn, and returns a connection that releases the unit on Close. If the limit is
// reached, Admit closes conn and returns nil.
func (l *Limiter) Admit(conn net.Conn) net.Conn {
	if l == nil {
		return conn
	}
	from := AddrOf(conn.RemoteAddr())
	tcp, isTCP := conn.(*net.TCPConn)
	if !l.TryAcquire(from, 1) {
		if isTCP {
			_ = tcp.SetLinger(0) // reset, so that the kernel discards the unread data
		}
		conn.Close()
		return nil
	}
	if isTCP {
		_ = tcp.SetReadBuffer(readBuffer) // Both calls fail only if the connection is already closed.
		_ = tcp.SetWriteBuffer(writeBuffer)
	}
	return &admittedConn{Conn: conn, limiter: l, from: from}
}

// Exempt releases the unit of a connection that Admit has returned, and leaves the connection open.
func Exempt(conn net.Conn) {
	if c, ok := conn.(*admittedConn); ok {
		c.release()
	}
}

// AddrOf returns the IP address of a, or the zero address if a has none.
func AddrOf(a net.Addr) netip.Addr {
	if tcp, ok := a.(*net.TCPAddr); ok {
		return tcp.AddrPort().Addr().Unmap()
	}
	if a == nil {
		return netip.Addr{}
	}
	return ParseAddr(a.String())
}

// ParseAddr is like AddrOf for a host:port string, such as http.Request.RemoteAddr.
func ParseAddr(hostport string) netip.Addr {
	p, err := netip.ParseAddrPort(hostport)
	if err != nil {
		return netip.Addr{}
	}
	return p.Addr().Unmap()
}

type admittedConn struct {
	net.Conn
	limiter *Limiter
	from    netip.Addr
	once    sync.Once
}

// CloseWrite ends the sending side of a TCP connection. net/http calls it after refusing a request that it has not
// read to the end, as with 431. Without it, the client sees a reset instead of the end of that answer.
func (c *admittedConn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// Close closes the connection and releases its unit. It is safe to call more than once.
func (c *admittedConn) Close() error {
	err := c.Conn.Close() // close before releasing the slot, so the limit always holds
	c.release()
	return err
}

func (c *admittedConn) release() { c.once.Do(func() { c.limiter.Release(c.from, 1) }) }
