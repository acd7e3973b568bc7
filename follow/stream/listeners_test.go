package stream

import (
	"fmt"
	"net"
	"sync/atomic"
	"testing"

	"google.golang.org/grpc/test/bufconn"
)

// memoryListener is a listener for tests in virtual time. A Dialer reaches it at its address.
type memoryListener struct {
	*bufconn.Listener
	addr net.Addr
}

func (l memoryListener) Addr() net.Addr { return l.addr }

var memoryListeners atomic.Int64

func listenInMemory(t *testing.T) memoryListener {
	l := memoryListener{
		Listener: bufconn.Listen(1 << 16),
		addr:     &net.UnixAddr{Name: fmt.Sprintf("memory%d.invalid:7947", memoryListeners.Add(1))},
	}
	Route(t, l.addr.String(), l.DialContext)
	t.Cleanup(func() { l.Close() })
	return l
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
