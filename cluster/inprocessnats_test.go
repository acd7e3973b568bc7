package cluster

import (
	"bytes"
	"log/slog"
	"net"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"rescind/internal/network/natsconn"
)

// This file runs the real NATS server and client in a bubble of testing/synctest. They are connected by pipes.

// inVirtualTimeWithNATS is like inVirtualTime, but the test may start real NATS servers, also with JetStream.
//
// The test runs alone, because the NATS client keeps its timers in one sync.Pool for the whole process, and the runtime
// aborts if a timer leaves its bubble.
func inVirtualTimeWithNATS(t *testing.T, test func(*testing.T)) {
	t.Setenv("ENGINE_TEST_RUNS_ALONE", "1") // Setenv panics if t or one of its parents is parallel.
	emptyPools()
	defer emptyPools()

	synctest.Test(t, func(t *testing.T) {
		// Some of a server's goroutines outlast it until their next timeout, and time stops when the test ends.
		t.Cleanup(func() { time.Sleep(time.Minute) })
		test(t)
	})
}

// emptyPools empties every sync.Pool. A pool keeps an unused item for one collection.
func emptyPools() {
	runtime.GC()
	runtime.GC()
}

// inProcessServer is a real NATS server on the virtual network.
type inProcessServer struct {
	*server.Server
	url string
}

// startInProcess starts a server at the address. It ends with the test.
func startInProcess(t testing.TB, address string, o server.Options) inProcessServer {
	t.Helper()
	o.DontListen, o.NoLog, o.NoSigs, o.NoSystemAccount = true, true, true, true
	s := inProcessServer{Server: must(server.NewServer(&o))}
	s.Start()
	t.Cleanup(s.Shutdown)
	if !s.ReadyForConnections(deadline) {
		t.Fatal("the NATS server does not start")
	}

	s.url = routeNATS(address, s.InProcessConn)
	return s
}

// jetStreamIn returns the options of a server that clients take for one that syncs.
func jetStreamIn(dir string) server.Options {
	return server.Options{ServerName: natsconn.SyncingServer, JetStream: true, StoreDir: dir}
}

func (s inProcessServer) ClientURL() string { return s.url }

func (s inProcessServer) Shutdown() {
	synctest.Wait() // A server that stops while it makes a store leaves a goroutine behind.
	s.Server.Shutdown()
	s.WaitForShutdown()
}

// embeddedInProcess is a NATSServer on the virtual network.
type embeddedInProcess struct{ t testing.TB }

func (embeddedInProcess) Addr() string { return "127.0.0.1:0" }

func (e embeddedInProcess) Start(storeDir string, _ bool, _ *slog.Logger) (url string, stop func(), err error) {
	s := startInProcess(e.t, e.Addr(), jetStreamIn(storeDir))
	return s.url, s.Shutdown, nil
}

// routeNATS makes connect answer the real client's dials of the address, and returns the URL of that address.
func routeNATS(address string, connect func() (net.Conn, error)) (url string) {
	virtualNet.Lock()
	defer virtualNet.Unlock()
	url = "nats://" + virtualAddr(address)
	virtualNet.realServers[url] = connect
	return url
}

// realServerAt returns the function that connects to the real server at the URL, or nil if none has started there.
func realServerAt(url string) func() (net.Conn, error) {
	virtualNet.Lock()
	defer virtualNet.Unlock()
	return virtualNet.realServers[url]
}

// virtualDialer connects the real NATS client to the virtual network.
type virtualDialer struct{}

var virtualNATSTemplate = &nats.Conn{Opts: nats.Options{CustomDialer: virtualDialer{}}}

func (virtualDialer) Dial(_, address string) (net.Conn, error) {
	connect := realServerAt("nats://" + address)
	if connect == nil {
		return nil, errRefused
	}
	pipe, err := connect()
	if err != nil {
		return nil, errRefused
	}

	c := &queuedConn{Conn: pipe, writes: make(chan []byte, 4096), closed: make(chan struct{})}
	go c.forward() // The bubble waits for this goroutine.
	return c, nil
}

// queuedConn gives a pipe a send buffer. The client writes with its mutex held, and virtual time cannot advance while a
// goroutine waits for a mutex.
type queuedConn struct {
	net.Conn
	writes chan []byte
	closed chan struct{}
	once   sync.Once
}

func (c *queuedConn) Write(p []byte) (int, error) {
	select {
	case c.writes <- bytes.Clone(p):
		return len(p), nil
	case <-c.closed:
		return 0, net.ErrClosed
	}
}

func (c *queuedConn) forward() {
	for {
		select {
		case p := <-c.writes:
			_, _ = c.Conn.Write(p) // If the pipe is closed, the client's next read fails.
		case <-c.closed:
			return
		}
	}
}

func (c *queuedConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}
