package followers_test

import (
	"context"
	"io"
	"net"
	"sync"
	"testing"

	"rescind/follow/follower"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
)

// freezer carries a follower's connections to a parent. While it is frozen, the follower's bytes wait as they would in
// the socket of a frozen process. Unlike with a netfault.Link, they still arrive after the follower has lost the
// connection.
type freezer struct {
	mu       sync.Mutex
	frozen   bool
	buffered map[net.Conn][]byte // These bytes wait for each connection to the parent.
}

// followThrough opens a follower whose connections go through the returned link, and then through the returned freezer.
func followThrough(
	t *testing.T, parent string, change func(*follower.Config),
) (*follower.Node, *netfault.Link, *freezer) {
	f := &freezer{buffered: map[net.Conn][]byte{}}
	listener := must(net.Listen("tcp", "127.0.0.1:0"))
	var carrying sync.WaitGroup
	t.Cleanup(func() {
		listener.Close()
		carrying.Wait()
	})
	carrying.Go(func() {
		for { // On a busy machine, a handshake can time out, and the follower then connects again.
			near, err := listener.Accept()
			if err != nil {
				return
			}
			carrying.Go(func() { f.carry(t.Context(), near, parent) })
		}
	})
	link := balancer(t, listener.Addr().String())
	return open(t, change, link.Addr()), link, f
}

// carry joins near to the parent, until ctx ends or the parent closes the connection.
func (f *freezer) carry(ctx context.Context, near net.Conn, parent string) {
	defer near.Close()
	far, err := net.Dial("tcp", parent)
	if err != nil {
		return
	}
	context.AfterFunc(ctx, func() { far.Close() })

	var sending sync.WaitGroup
	sending.Go(func() { io.Copy(frozenWriter{freezer: f, far: far}, near) })
	io.Copy(near, far)
	io.Copy(io.Discard, far)
	near.Close()
	sending.Wait()
}

// frozenWriter writes to one connection to the parent, or makes the bytes wait while the freezer is frozen.
type frozenWriter struct {
	*freezer
	far net.Conn
}

func (w frozenWriter) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.frozen {
		w.buffered[w.far] = append(w.buffered[w.far], b...)
		return len(b), nil
	}
	return w.far.Write(b)
}

// freezeWith freezes, calls write in the background, and returns once the write is waiting in the buffer. done
// waits for write to return.
func (f *freezer) freezeWith(t *testing.T, write func()) (done func()) {
	f.mu.Lock()
	f.frozen = true
	f.mu.Unlock()
	var writing sync.WaitGroup
	writing.Go(write)
	t.Cleanup(writing.Wait)
	for range 2 { // The second arrival is a probe, which comes long after the write.
		before := f.size()
		fixtures.Eventually(t, "the follower sends", func() bool { return f.size() > before })
	}
	return writing.Wait
}

func (f *freezer) size() (bytes int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, waiting := range f.buffered {
		bytes += len(waiting)
	}
	return bytes
}

// wake lets the parent read what has waited.
func (f *freezer) wake() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for far, waiting := range f.buffered {
		far.Write(waiting)
	}
	clear(f.buffered)
	f.frozen = false
}
