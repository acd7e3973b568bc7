// Package embedded runs a NATS server inside this process. It is a separate package, so that only the programs that
// import it link the server.
package embedded

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"rescind/internal/network/natsconn"
)

// Config configures an embedded NATS server.
type Config struct {
	// Listen is the host:port for clients. Port 0 picks a free port, and an empty host means all interfaces. If
	// Listen is empty, clients can connect only through [Server.InProcessConn].
	Listen string

	// AllowRemote permits a Listen address other than loopback. The server does not authenticate clients.
	// Encryption still protects the cluster's messages from being read or forged, but anyone who can reach the port
	// can use or flood the server.
	AllowRemote bool

	// StoreDir, if not empty, enables JetStream and is the directory for its streams. The server syncs every write
	// before acknowledging it, and takes the name natsconn.SyncingServer so that clients can tell.
	StoreDir string

	// Logger receives the server's notices at debug level, and its warnings at a limited rate. nil means
	// slog.Default().
	Logger *slog.Logger
}

// At is the host:port on which an embedded server should listen. Assign it to cluster.NATS.Embed, and the node starts
// and stops the server.
type At string

// Addr returns the host:port.
func (at At) Addr() string { return string(at) }

// inGo names the field by which a Go program sets nats.embedded.
const inGo = " (in Go: cluster.Config.NATS.Embed)"

// Start starts a server at this address, and returns its client URL and a function that stops it. The arguments
// correspond to the fields of [Config].
func (at At) Start(storeDir string, allowRemote bool, log *slog.Logger) (url string, stop func(), err error) {
	s, err := Start(Config{Listen: string(at), StoreDir: storeDir, AllowRemote: allowRemote, Logger: log})
	if err != nil {
		return "", nil, err
	}
	return s.ClientURL(), s.Shutdown, nil
}

// Server is a NATS server inside this process. It offers core publish and subscribe, and optionally JetStream. It
// has no cluster routes and installs no signal handlers. Server implements nats.InProcessConnProvider, and is safe
// for concurrent use.
type Server struct {
	server  *server.Server
	url     string
	stop    context.CancelFunc
	running sync.WaitGroup // waits for the goroutine that flushes the log
}

// startTimeout limits how long the server may take to start listening.
const startTimeout = 5 * time.Second

// Start starts a server, and returns once it accepts clients. The caller must call [Server.Shutdown] after closing
// the clients.
func Start(cfg Config) (*Server, error) {
	opts := &server.Options{
		ServerName: "rescind-embedded", DontListen: cfg.Listen == "",
		NoSigs: true, NoLog: true, NoSystemAccount: true,
		WriteDeadline: 2 * time.Second,
	}
	if cfg.StoreDir != "" {
		opts.ServerName = natsconn.SyncingServer
		opts.JetStream, opts.StoreDir, opts.SyncAlways = true, cfg.StoreDir, true
	}
	if cfg.Listen != "" {
		bind, err := net.ResolveTCPAddr("tcp", cfg.Listen)
		if err != nil {
			return nil, fmt.Errorf("nats.embedded %q%s: %w", cfg.Listen, inGo, err)
		}
		if !bind.IP.IsLoopback() && !cfg.AllowRemote {
			return nil, fmt.Errorf("nats.embedded %s is not a loopback address, and the server would let everybody "+
				"in; allow it explicitly, or run a NATS server with authentication%s", bind, inGo)
		}
		// NATS would interpret port 0 as its default port.
		opts.Port = cmp.Or(bind.Port, server.RANDOM_PORT)
		if bind.IP != nil {
			opts.Host = bind.IP.String()
		}
	}
	s, err := server.NewServer(opts)
	if err != nil {
		return nil, fmt.Errorf("nats.embedded %s%s: %w", cfg.Listen, inGo, err)
	}
	logs := newServerLog(cmp.Or(cfg.Logger, slog.Default()))
	s.SetLoggerV2(logs, false, false, false)
	s.Start()
	if err := awaitStart(s, logs); err != nil {
		s.Shutdown()
		s.WaitForShutdown()
		return nil, fmt.Errorf("nats.embedded %s%s: %w", cfg.Listen, inGo, err)
	}
	ctx, stop := context.WithCancel(context.Background())
	e := &Server{server: s, url: clientURL(s), stop: stop}
	e.running.Go(func() { logs.run(ctx) })
	return e, nil
}

// awaitStart waits until the server is ready or has failed. It watches the log, because a server that cannot bind
// its port reports the failure only there.
func awaitStart(s *server.Server, logs *serverLog) error {
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	poll := time.NewTicker(5 * time.Millisecond)
	defer poll.Stop()
	for {
		select {
		case problem := <-logs.fatal:
			return errors.New(problem)
		default:
		}
		if s.ReadyForConnections(time.Millisecond) {
			return nil
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return fmt.Errorf("the server did not start within %v", startTimeout)
		}
	}
}

// clientURL returns the server's URL. It uses the loopback address if the server listens on all interfaces.
func clientURL(s *server.Server) string {
	addr, ok := s.Addr().(*net.TCPAddr)
	if !ok {
		return ""
	}
	ip := addr.AddrPort().Addr().Unmap()
	if ip.IsUnspecified() {
		ip = netip.AddrFrom4([4]byte{127, 0, 0, 1})
	}
	return "nats://" + net.JoinHostPort(ip.String(), strconv.Itoa(addr.Port))
}

// ClientURL returns the URL for clients on this host, with the actual port, or
// "" if the server does not listen.
func (e *Server) ClientURL() string { return e.url }

// InProcessConn returns a new connection to the server. It fails after
// Shutdown.
func (e *Server) InProcessConn() (net.Conn, error) { return e.server.InProcessConn() }

// Shutdown disconnects all clients, and returns once the server has stopped. It is safe to call more than once.
func (e *Server) Shutdown() {
	e.server.Shutdown()
	e.server.WaitForShutdown()
	e.stop()
	e.running.Wait()
}
