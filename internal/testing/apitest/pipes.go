package apitest

import (
	"context"
	"net"
	"net/http"
	"sync"
	"testing"
)

// ServeInMemory runs server until the test ends, and returns a client that reaches it at any http URL. They need no
// socket, so both can run in virtual time.
func ServeInMemory(t testing.TB, server *http.Server) *http.Client {
	open, stop := context.WithCancel(context.Background())
	listener := pipes{conns: make(chan net.Conn), open: open, stop: stop}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) }) // Only Close ends it.

	client := &http.Client{Transport: &http.Transport{DialContext: listener.dial}}
	t.Cleanup(func() {
		client.CloseIdleConnections()
		server.Close()
		serving.Wait()
	})
	return client
}

// pipes is a listener without a network.
type pipes struct {
	conns chan net.Conn
	open  context.Context
	stop  context.CancelFunc
}

// Addr is part of net.Listener.
func (pipes) Addr() net.Addr { return &net.TCPAddr{} }

// Close is part of net.Listener.
func (p pipes) Close() error {
	p.stop()
	return nil
}

// Accept is part of net.Listener.
func (p pipes) Accept() (net.Conn, error) {
	select {
	case conn := <-p.conns:
		return conn, nil
	case <-p.open.Done():
		return nil, net.ErrClosed
	}
}

func (p pipes) dial(context.Context, string, string) (net.Conn, error) {
	here, there := net.Pipe()
	select {
	case p.conns <- there:
		return here, nil
	case <-p.open.Done():
		return nil, net.ErrClosed
	}
}
