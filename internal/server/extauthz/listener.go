package extauthz

import (
	"net"
	"sync"
	"time"
)

const (
	// readAhead is how many bytes are read from a client between two checks for a blocked write.
	readAhead = 16 << 10

	// writeWithin is how long a write to a client may block.
	writeWithin = 10 * time.Second
)

// Paced wraps a listener for a server from [NewGRPCServer]. While a write to a client is blocked, the connection
// soon stops reading from that client, and it closes after ten seconds. Without Paced, grpc-go keeps reading and
// retains up to 10,000 calls that the client has reset, with all their data. One such connection can occupy over
// 600 MiB.
func Paced(l net.Listener) net.Listener { return pacedListener{l, writeWithin} }

type pacedListener struct {
	net.Listener
	within time.Duration
}

// Accept is part of net.Listener.
func (l pacedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &pacedConn{Conn: conn, within: l.within}, nil
}

// pacedConn has one reader at a time, as each connection of grpc-go does.
type pacedConn struct {
	net.Conn
	within  time.Duration
	writing sync.Mutex // held during each write
	ahead   int        // bytes read since the last check for a blocked write
}

// Read is part of net.Conn.
func (c *pacedConn) Read(b []byte) (int, error) {
	if c.ahead >= readAhead {
		c.writing.Lock()
		c.ahead = 0
		c.writing.Unlock()
	}
	n, err := c.Conn.Read(b)
	c.ahead += n
	return n, err
}

// Write is part of net.Conn.
func (c *pacedConn) Write(b []byte) (int, error) {
	c.writing.Lock()
	defer c.writing.Unlock()
	_ = c.SetWriteDeadline(time.Now().Add(c.within)) // fails only on a closed connection, and then so does the write
	n, err := c.Conn.Write(b)
	if err != nil {
		c.Close() // grpc-go leaves that to its reader, which sees no error after a timeout
	}
	return n, err
}
