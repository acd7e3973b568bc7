package transport

import (
	"sync"
	"sync/atomic"
	"time"

	"rescind/internal/network/delivery"
	"rescind/internal/network/natsconn"
)

// counters holds the statistics that Status reports. All methods are safe for concurrent use.
type counters struct {
	sentMessages, sentBytes         atomic.Uint64
	receivedMessages, receivedBytes atomic.Uint64
	dropped, errors, reconnects     atomic.Uint64
	tooLarge                        atomic.Uint64 // messages dropped for their size; also counted in dropped

	foreign   atomic.Uint64
	foreignAt atomic.Int64 // Unix nanoseconds, or 0 for never

	mu     sync.Mutex // mu guards last and lastAt, which describe the latest error.
	last   string
	lastAt time.Time
}

// countUnknownKey counts a message that was encrypted with an unknown key.
func (c *counters) countUnknownKey() {
	c.foreign.Add(1)
	c.foreignAt.Store(time.Now().UnixNano())
}

func (c *counters) sent(size int) {
	c.sentMessages.Add(1)
	c.sentBytes.Add(uint64(size))
}

func (c *counters) received(size int) {
	c.receivedMessages.Add(1)
	c.receivedBytes.Add(uint64(size))
}

func (c *counters) drop(n int) { c.dropped.Add(uint64(n)) }

func (c *counters) fail(err error) {
	c.errors.Add(1)
	text := natsconn.Redact(err.Error())
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last, c.lastAt = text, time.Now()
}

func (c *counters) fill(s *delivery.Status) {
	s.Sent, s.SentBytes = c.sentMessages.Load(), c.sentBytes.Load()
	s.Received, s.ReceivedBytes = c.receivedMessages.Load(), c.receivedBytes.Load()
	s.TooLarge = c.tooLarge.Load()
	s.Dropped, s.Errors, s.Reconnects = c.dropped.Load(), c.errors.Load(), c.reconnects.Load()
	s.Foreign = c.foreign.Load()
	if at := c.foreignAt.Load(); at != 0 {
		s.ForeignAt = time.Unix(0, at)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s.LastError, s.LastErrorAt = c.last, c.lastAt
}
