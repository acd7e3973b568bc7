package stream

import (
	"fmt"
	"net"
	"sync"
	"time"

	"rescind/follow"
)

// maxBacklog limits the bytes that a backlogConn keeps. It is more than one batch of frames needs.
const maxBacklog = follow.MaxFrame

var errBacklog = fmt.Errorf("%w: more than %d bytes are waiting to be sent", follow.ErrSlow, maxBacklog)

// backlogConn is a connection whose Write never blocks, once stopBlocking has been called. The bytes that the socket
// does not accept at once wait in a backlog until drain is called. It lies below TLS, because a TLS connection cannot
// continue after a partial write.
//
// Write may be called concurrently with drain. Only one goroutine may call drain.
type backlogConn struct {
	net.Conn
	writeNow  func(p []byte) (n int) // writes as much of p as the socket accepts without blocking
	onBacklog func()                 // nil until stopBlocking is called

	mu      sync.Mutex
	backlog *[]byte // a buffer from the pool, or nil if no bytes are waiting
}

// stopBlocking makes Write non-blocking. Write calls onBacklog whenever a backlog begins, and the owner must then call
// drain. Call stopBlocking before other goroutines use the connection.
func (c *backlogConn) stopBlocking(onBacklog func()) {
	_ = c.SetWriteDeadline(time.Time{}) // an expired deadline would stop writeNow
	c.writeNow, c.onBacklog = nonBlockingWriter(c.Conn), onBacklog
}

// Write sends p or adds it to the backlog. If the socket has failed, drain returns the error.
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
	if !c.hasBacklog() {
		return nil
	}
	_ = c.SetWriteDeadline(time.Now().Add(writeWait)) // if this fails, Write fails too
	for sent := 0; ; {
		unsent := c.backlogAfter(sent)
		if len(unsent) == 0 {
			return nil
		}
		if _, err := c.Conn.Write(unsent); err != nil {
			return fmt.Errorf("send on the feed: %w", err)
		}
		sent += len(unsent)
	}
}

// backlogAfter returns the backlog without its first bytes, which have been sent. If none are left, the backlog ends.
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

// writeNothing stands in for a non-blocking write where there is none. All bytes then go through the backlog.
func writeNothing([]byte) int { return 0 }
