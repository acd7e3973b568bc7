package natsconn

import (
	"context"
	"crypto/sha256"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
)

// DialTimeout limits the dial of one address, and then the handshake.
const DialTimeout = 2 * time.Second

// Dialer makes one lasting connection, and brief ones that test its subjects or new credentials. It is safe for
// concurrent use.
type Dialer struct {
	URL       string
	Login     Login
	InProcess nats.InProcessConnProvider // InProcess replaces URL, unless it is nil.

	conn      atomic.Pointer[nats.Conn]
	files     atomic.Pointer[[sha256.Size]byte] // This is the digest of the files at conn's latest attempt to connect.
	nextURL   atomic.Pointer[string]            // conn's next attempt goes to this server, unless the pointer is nil.
	hasWorked atomic.Bool                       // A server has accepted a lasting connection.
}

// Check returns an error if the NATS client refuses the settings. It does not use the network.
func (d *Dialer) Check() error {
	options := append(d.Login.New().options(nil, true), nats.InProcessServer(noServer{}))
	if _, err := nats.Connect(d.URL, options...); !errors.Is(err, errNoServer) {
		return err
	}
	return nil
}

type noServer struct{}

var errNoServer = errors.New("no server")

func (noServer) InProcessConn() (net.Conn, error) { return nil, errNoServer }

// Connect makes the lasting connection, which reconnects until the caller closes it. Connect returns when a server has
// accepted it, or every address has failed once. The end of ctx cuts the connection's socket, and fails its dials.
func (d *Dialer) Connect(ctx context.Context, onConnect nats.ConnHandler, options ...nats.Option) (*nats.Conn, error) {
	options = append(options,
		// By default, the NATS client gives up if the first connection fails, after two minutes of reconnecting, or
		// after its credentials are refused twice.
		nats.RetryOnFailedConnect(true), nats.MaxReconnects(-1), nats.IgnoreAuthErrorAbort(),
		// Detect a dead connection within seconds instead of minutes.
		nats.PingInterval(2*time.Second), nats.MaxPingsOutstanding(2),
		nats.ReconnectToServer(d.beforeRedial),
		nats.ConnectHandler(func(conn *nats.Conn) {
			d.hasWorked.Store(true)
			onConnect(conn)
		}),
	)

	d.noteFiles()
	conn, err := d.connect(ctx, options)
	if err == nil {
		d.conn.Store(conn)
	}
	return conn, err
}

// Conn returns the result of the latest successful Connect, or nil.
func (d *Dialer) Conn() *nats.Conn { return d.conn.Load() }

// ConnectOnce makes a connection that does not reconnect. The caller must call hangUp, unless there is an error.
func (d *Dialer) ConnectOnce(ctx context.Context, options ...nats.Option) (_ *nats.Conn, hangUp func(), _ error) {
	ctx, cancel := context.WithCancel(ctx)
	conn, err := d.connect(ctx, append(options, nats.NoReconnect()))
	if err != nil {
		cancel()
		return nil, nil, err
	}
	return conn, func() {
		conn.Close()
		cancel()
	}, nil
}

func (d *Dialer) connect(ctx context.Context, options []nats.Option) (*nats.Conn, error) {
	identity := d.Login.New()
	options = append(options, nats.Timeout(DialTimeout), nats.SkipHostLookup())
	options = append(options, identity.options(&socketDialer{ctx: ctx}, d.InProcess != nil)...)
	if d.InProcess != nil {
		options = append(options, nats.InProcessServer(d.InProcess))
	}

	conn, err := nats.Connect(d.URL, options...)
	identity.Bind(conn)
	return conn, err
}

// beforeRedial runs before each attempt to reconnect. If it returns nil, the NATS client chooses the server.
func (d *Dialer) beforeRedial(servers []nats.Server, _ nats.ServerInfo) (*nats.Server, time.Duration) {
	d.noteFiles()
	url := d.nextURL.Swap(nil)
	i := slices.IndexFunc(servers, func(s nats.Server) bool { return url != nil && s.URL.String() == *url })
	if i < 0 {
		return nil, 0
	}
	return &servers[i], 0
}

// Explain is like [Login.Explain], but guesses no cause for a closed connection once the settings have worked. A server
// that restarts closes connections too, and so does the proxy in front of it.
func (d *Dialer) Explain(err error) error {
	if d.hasWorked.Load() && isClosedByServer(err) {
		return err
	}
	return d.Login.Explain(err)
}

// firstRedial is short, because a client with one URL pauses even before its first attempt, and a logout in memory
// waits for only 250 ms.
const firstRedial = 15 * time.Millisecond

// RedialDelay returns the pause in the given pass over all servers, counted from 1. It doubles up to longest. It has
// 20% of jitter, because all members lose their server at the same moment and should not reconnect together.
func RedialDelay(pass int, longest time.Duration) time.Duration {
	doublings := min(max(pass-1, 0), 16)
	pause := min(firstRedial<<doublings, longest)
	return pause*4/5 + rand.N(pause*2/5+1)
}
