package stream

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
)

// memoryListener is a listener for tests in virtual time. A Dialer reaches it at its address.
type memoryListener struct {
	addr     net.Addr
	arrivals chan net.Conn
	closed   <-chan struct{}
	close    func()
}

var memoryListeners atomic.Int64

func listenInMemory(t *testing.T) memoryListener {
	open, cancel := context.WithCancel(context.Background())
	l := memoryListener{
		addr:     &net.UnixAddr{Name: fmt.Sprintf("memory%d.invalid:7947", memoryListeners.Add(1))},
		arrivals: make(chan net.Conn),
		closed:   open.Done(),
		close:    cancel,
	}
	Route(t, l.addr.String(), l.DialContext)
	t.Cleanup(cancel)
	return l
}

func (l memoryListener) Addr() net.Addr { return l.addr }

func (l memoryListener) Close() error {
	l.close()
	return nil
}

func (l memoryListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.arrivals:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// DialContext waits until the listener accepts the connection.
func (l memoryListener) DialContext(ctx context.Context) (net.Conn, error) {
	near, far := newMemoryConns()
	select {
	case l.arrivals <- far:
		return near, nil
	case <-l.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func listenOnLoopback(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}
