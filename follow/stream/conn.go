package stream

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"rescind/follow"
)

const (
	// writeWait is how long the peer may take to read the frames of one Send, which are little more than 512 KiB at
	// most.
	writeWait = 10 * time.Second

	// maxQuestion is the maximum size in bytes of a frame from a follower. It fits a Hello with a full vector.
	maxQuestion = 256 << 10

	// keepBuffer is the capacity of the largest frame buffer that is returned to the pool.
	keepBuffer = 1 << 20
)

// Conn sends and receives frames, in order, over one connection. One goroutine may call Send while another calls
// Receive. Any goroutine may call Close.
type Conn struct {
	conn net.Conn
	in   *bufio.Reader
	head [4]byte // the length prefix that Receive is reading; a local variable would be allocated for each frame
	most int     // the maximum size in bytes of a received frame

	address string       // the parent's address, if a Dialer made the connection
	busy    *busyParents // the list of that Dialer, or nil
}

func newConn(c net.Conn, most int) *Conn {
	return &Conn{conn: c, in: bufio.NewReaderSize(c, 4<<10), most: most}
}

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// acquire returns an empty buffer from the pool.
func acquire() *[]byte {
	b := buffers.Get().(*[]byte)
	*b = (*b)[:0]
	return b
}

func release(b *[]byte) {
	if cap(*b) <= keepBuffer {
		buffers.Put(b)
	}
}

// Send writes frames, each prefixed with its length in four bytes. It fails if the peer does not read them within
// 10 s. The connection is unusable after an error.
func (c *Conn) Send(frames ...follow.Frame) error {
	_ = c.conn.SetWriteDeadline(time.Now().Add(writeWait)) // if this fails, Write fails too
	return c.write(frames...)
}

// write is Send without a deadline.
func (c *Conn) write(frames ...follow.Frame) error {
	if len(frames) == 0 {
		return nil
	}
	b := acquire()
	defer release(b)
	for _, f := range frames {
		at := len(*b)
		*b = follow.Append(append(*b, 0, 0, 0, 0), f)
		binary.BigEndian.PutUint32((*b)[at:], uint32(len(*b)-at-4)) // #nosec G115 -- bounded by what a frame may hold
	}
	if _, err := c.conn.Write(*b); err != nil {
		return fmt.Errorf("send on the feed: %w", foreign(err))
	}
	return nil
}

// Receive waits for the next frame and returns it.
func (c *Conn) Receive() (follow.Frame, error) {
	if _, err := io.ReadFull(c.in, c.head[:]); err != nil {
		return nil, fmt.Errorf("receive from the feed: %w", foreign(err))
	}
	n := binary.BigEndian.Uint32(c.head[:])
	if int64(n) > int64(c.most) {
		return nil, fmt.Errorf("%w: it has %d bytes, and at most %d are allowed", follow.ErrMalformed, n, c.most)
	}
	b := acquire()
	defer release(b)
	// Grow the buffer as bytes arrive, so that a false length prefix cannot force a large allocation.
	for len(*b) < int(n) {
		have, more := len(*b), min(int(n)-len(*b), 64<<10)
		*b = slices.Grow(*b, more)[:have+more]
		if _, err := io.ReadFull(c.in, (*b)[have:]); err != nil {
			return nil, fmt.Errorf("receive from the feed: %w", err)
		}
	}
	f, err := follow.Decode(*b)
	if busy, ok := f.(*follow.Busy); ok && c.busy != nil {
		c.busy.note(c.address, busy.After)
	}
	return f, err
}

// Buffered reports whether Receive would return a frame without waiting.
func (c *Conn) Buffered() bool {
	head, _ := c.in.Peek(min(4, c.in.Buffered()))
	return len(head) == 4 && int64(binary.BigEndian.Uint32(head)) <= int64(c.in.Buffered()-4)
}

// Close ends the connection. It may be called again.
func (c *Conn) Close() error { return c.conn.Close() }

// remoteAddr returns the address of the other side.
func (c *Conn) remoteAddr() net.Addr { return c.conn.RemoteAddr() }

// foreign wraps err in ErrForeign if the peer has rejected this node's key. TLS reports such a rejection as an alert
// after the handshake.
func foreign(err error) error {
	if text := err.Error(); strings.Contains(text, "tls: bad certificate") {
		return fmt.Errorf("%w (%w)", ErrForeign, err)
	}
	return err
}
