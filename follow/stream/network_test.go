package stream_test

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// host is a machine on a network in memory, for tests in virtual time. It is a net.Listener.
type host struct {
	alive   context.Context // This context ends with the test.
	running *sync.WaitGroup
	backlog chan net.Conn
	closed  chan struct{}
	close   func()

	delay atomic.Int64 // Bytes take this long in each direction.

	mu      sync.Mutex
	resumed chan struct{} // No byte passes until this channel is closed.
	isDead  bool
	conns   []net.Conn
}

func newHost(alive context.Context, running *sync.WaitGroup) *host {
	h := &host{
		alive:   alive,
		running: running,
		backlog: make(chan net.Conn, 4096),
		closed:  make(chan struct{}),
		resumed: make(chan struct{}),
	}
	h.close = sync.OnceFunc(func() { close(h.closed) })
	h.delay.Store(int64(time.Millisecond))
	close(h.resumed)
	return h
}

func (h *host) Addr() net.Addr { return &net.TCPAddr{} }

func (h *host) Close() error {
	h.close()
	return nil
}

func (h *host) Accept() (net.Conn, error) {
	select {
	case conn := <-h.backlog:
		return conn, nil
	case <-h.closed:
		return nil, net.ErrClosed
	}
}

// hang holds all bytes back until resume, as a frozen process or a link that drops packets does.
func (h *host) hang() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.resumed = make(chan struct{})
}

func (h *host) resume() {
	h.mu.Lock()
	defer h.mu.Unlock()
	close(h.resumed)
}

// reset ends all connections.
func (h *host) reset() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, conn := range h.conns {
		conn.Close()
	}
	h.conns = nil
}

// kill ends all connections, and refuses new ones.
func (h *host) kill() {
	h.mu.Lock()
	h.isDead = true
	h.mu.Unlock()
	h.reset()
}

func (h *host) dial(context.Context) (net.Conn, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.isDead {
		return nil, errors.New("connection refused")
	}

	client, near := net.Pipe()
	far, server := net.Pipe()
	h.conns = append(h.conns, near, far)
	h.carry(near, far)
	h.carry(far, near)
	h.backlog <- server
	return client, nil
}

// carry copies one direction of a connection in the background.
func (h *host) carry(from, to net.Conn) {
	type packet struct {
		bytes   []byte
		arrives time.Time
	}
	packets := make(chan packet, 1024)

	h.running.Go(func() {
		defer close(packets)
		buffer := make([]byte, 4096)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			arrives := time.Now().Add(time.Duration(h.delay.Load()))
			packets <- packet{bytes: append([]byte(nil), buffer[:n]...), arrives: arrives}
		}
	})
	h.running.Go(func() {
		defer to.Close()
		for p := range packets {
			time.Sleep(time.Until(p.arrives))
			h.awaitResume()
			_, _ = to.Write(p.bytes) // After an error, the rest is discarded.
		}
	})
}

func (h *host) awaitResume() {
	h.mu.Lock()
	resumed := h.resumed
	h.mu.Unlock()
	select {
	case <-resumed:
	case <-h.alive.Done():
	}
}
