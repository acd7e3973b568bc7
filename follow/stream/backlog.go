package stream

import (
	"fmt"
	"net"
	"sync"
	"time"

	"rescind/follow"
)

// maxBacklog limits the size of a backlog in bytes. The largest batch of frames fits.
const maxBacklog = follow.MaxFrame

var errBacklog = fmt.Errorf("%w: more than %d bytes are waiting to be sent", follow.ErrSlow, maxBacklog)

// backlogConn is a connection whose Write never blocks, once stopBlocking has been called. The bytes that the socket
// does not accept at once wait in a backlog until drain is called. It lies below TLS, because a TLS connection cannot
// continue after a partial write.
//
// Write may be called concurrently with drain. Calls of drain must not overlap.
type backlogConn struct {
	net.Conn
	writeNow  func(p []byte) (n int) // writes as much of p as the socket accepts without blocking
	onBacklog func()                 // nil until stopBlocking is called

	// drainErr is the error of an earlier drain. It is final, because that drain may have sent a part of the backlog.
	drainErr error

	mu      sync.Mutex
	backlog *[]byte // a buffer from the pool, or nil if no bytes are waiting
}

// stopBlocking makes Write non-blocking. Write calls onBacklog whenever a backlog begins, and the owner must then call
// drain. Call stopBlocking before other goroutines use the connection.
func (c *backlogConn) stopBlocking(onBacklog func()) {
	_ = c.SetWriteDeadline(time.Time{}) // an expired deadline would stop writeNow
	c.writeNow, c.onBacklog = nonBlockingWriter(c.Conn), onBacklog
}

// Write sends p or adds it to the backlog. It fails only if the backlog is full; drain reports errors of the socket.
func (c *backlogConn) Write(p []byte) (int, error) {
	if c.onBacklog == nil {
		return c.Conn.Write(p)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	rest := p
	if c.backlog == nil {
		if rest = p[c.writeNow(p):]; len(rest) == 0 {
			return len(p), nil
		}
		c.backlog = acquire()
		c.onBacklog()
	}
	if len(*c.backlog)+len(rest) > maxBacklog {
		return len(p) - len(rest), errBacklog
	}
	*c.backlog = append(*c.backlog, rest...)
	return len(p), nil
}

// hasBacklog reports whether bytes are waiting for drain.
func (c *backlogConn) hasBacklog() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.backlog != nil
}

// drain sends the backlog. It fails if the peer does not read it within writeWait.
func (c *backlogConn) drain() error {
	if c.drainErr != nil || !c.hasBacklog() {
		return c.drainErr
	}
	_ = c.SetWriteDeadline(time.Now().Add(writeWait)) // if this fails, Write fails too
	for sent := 0; ; {
		unsent := c.backlogAfter(sent)
		if len(unsent) == 0 {
			return nil
		}
		if _, err := c.Conn.Write(unsent); err != nil {
			c.drainErr = fmt.Errorf("send on the feed: %w", err)
			return c.drainErr
		}
		sent += len(unsent)
	}
}

// backlogAfter returns the backlog from the offset sent. If nothing remains, it releases the buffer and returns nil.
func (c *backlogConn) backlogAfter(sent int) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if sent < len(*c.backlog) {
		return (*c.backlog)[sent:]
	}
	release(c.backlog)
	c.backlog = nil
	_ = c.SetWriteDeadline(time.Time{}) // an expired deadline would stop writeNow
	return nil
}

// writeNothing is used for connections that have no non-blocking write. All their bytes go through the backlog.
func writeNothing([]byte) int { return 0 }
