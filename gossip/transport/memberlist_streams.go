package transport

import (
	"context"
	"slices"
	"sync"
)

const (
	// maxLaneMessages limits the TCP queue (lane) of each member to about what a healthy member receives in a second.
	// Further messages would only arrive late.
	maxLaneMessages = 1024
	// maxCoalescedBytes limits the bytes of queued messages that share one connection. When UDP is blocked, small
	// messages travel over TCP too, and each would otherwise need its own connection.
	maxCoalescedBytes = 256 << 10
	maxLaneBytes      = 8 << 20

	// maxStreams limits the number of concurrent transfers, each of which holds up to about three copies of its
	// message.
	maxStreams = 16

	// smallTransfer is the size up to which a transfer does not count towards maxStreams. Otherwise the dials to that many
	// dead members would delay a burst of logouts to the live ones.
	smallTransfer = 16 << 10
)

// lane is the queue of messages that travel to one member over TCP.
type lane struct {
	mu    sync.Mutex // mu guards the fields below.
	queue [][]byte
	size  int  // the total size in bytes of the messages in queue
	busy  bool // A worker is draining the queue.
	shut  bool // The member is gone, so the lane accepts no more messages.
}

// streams sends messages over TCP. Each transfer needs a dial, and dialling an unreachable host takes seconds. Each
// member therefore has its own queue (lane), so that it cannot delay the others. A lane has at most one worker, which
// exits when the lane is empty.
type streams struct {
	ctx      context.Context // ctx ends when the transport halts.
	send     func(to *member, msgs [][]byte) error
	counters *counters
	slots    chan struct{} // a semaphore of capacity maxStreams

	mu      sync.Mutex // mu ensures that running.Go is not called after running.Wait.
	closed  bool
	running sync.WaitGroup
}

// push queues msg for m. It returns false if the lane is full or closed.
func (s *streams) push(m *member, msg []byte) bool {
	l := &m.lane
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.shut || len(l.queue) >= maxLaneMessages || l.size+len(msg) > maxLaneBytes {
		s.counters.drop(1)
		return false
	}
	if !l.busy && !s.start(m) {
		s.counters.drop(1)
		return false
	}
	l.busy = true
	l.queue = append(l.queue, msg)
	l.size += len(msg)
	return true
}

func (s *streams) start(m *member) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.running.Go(func() { s.work(m) })
	}
	return !s.closed
}

// work sends the queued messages for member m. After a failure it drops the rest of the queue, because those messages
// would run into the same timeout, and the replication protocol repairs losses anyway.
func (s *streams) work(m *member) {
	for msgs, size := m.lane.next(); msgs != nil; msgs, size = m.lane.next() {
		if err := s.transfer(m, msgs, size); err != nil {
			s.counters.drop(len(msgs))
			s.counters.fail(err)
			s.empty(&m.lane, false)
			continue
		}
		s.counters.sentMessages.Add(uint64(len(msgs)))
		s.counters.sentBytes.Add(uint64(size))
	}
}

// transfer sends msgs over one connection. It holds one of the maxStreams slots only for this transfer, so that a
// member with a long queue cannot starve the others.
func (s *streams) transfer(m *member, msgs [][]byte, size int) error {
	if size <= smallTransfer && s.ctx.Err() == nil {
		return s.send(m, msgs)
	}
	select {
	case s.slots <- struct{}{}:
		defer func() { <-s.slots }()
		return s.send(m, msgs)
	case <-s.ctx.Done():
		return context.Cause(s.ctx)
	}
}

// next dequeues the messages for the next connection: one large message or several small ones. If the lane is
// empty, next marks it idle and returns nil.
func (l *lane) next() (msgs [][]byte, size int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.queue) == 0 {
		l.queue, l.busy = nil, false
		return nil, 0
	}
	count := 0
	for count < len(l.queue) && (count == 0 || size+len(l.queue[count]) <= maxCoalescedBytes) {
		size += len(l.queue[count])
		count++
	}
	msgs = slices.Clone(l.queue[:count])
	clear(l.queue[:count]) // Do not let the backing array keep sent messages alive.
	l.queue = l.queue[count:]
	l.size -= size
	return msgs, size
}

// empty drops the queued messages. If the parameter shut is true, the lane also rejects all later messages.
func (s *streams) empty(l *lane, shut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s.counters.drop(len(l.queue))
	l.queue, l.size = nil, 0
	l.shut = l.shut || shut
}

// close prevents new workers from starting, and waits until the running ones finish or ctx ends.
func (s *streams) close(ctx context.Context) error {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	idle := make(chan struct{})
	go func() {
		s.running.Wait()
		close(idle)
	}()
	select {
	case <-idle:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
