package natsconn

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"rescind/internal/network/netpolicy"
)

// Config says whom to connect to.
type Config struct {
	URL   string // the servers, separated by commas
	Login Login  // this node's credentials, and the authorities that it trusts
	Name  string // the purpose, shown in the servers' monitoring

	// Logger receives refused logins, and other errors at debug level.
	Logger *slog.Logger
}

// Link is a connection that may be down at the moment.
type Link struct {
	conn     atomic.Pointer[nats.Conn]
	cfg      Config
	ended    sync.WaitGroup // nats.go's last call of us
	attempts attempts
	refused  atomic.Pointer[RefusedError]
	lastErr  atomic.Pointer[string] // the last problem since a connection was made, without credentials

	// deaf is the subscription that the server denied on this connection. The server reports that only once, and
	// all later requests time out, because their answers need that subscription.
	deaf atomic.Pointer[DeniedError]

	stop    context.CancelFunc
	running sync.WaitGroup // the goroutines that Dial starts
}

// Dial returns without waiting for a connection, and fails only for invalid settings. The caller must Close the Link.
func Dial(cfg Config) (*Link, error) {
	if err := cfg.Login.Check(cfg.URL); err != nil {
		return nil, fmt.Errorf("connect to NATS: %w", err)
	}
	l := &Link{cfg: cfg}
	if err := l.connect(); err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	l.stop = stop
	l.running.Go(func() { cfg.Login.Follow(ctx, l.renewed, l.unusable) })
	l.running.Go(func() { l.repair(ctx) })
	return l, nil
}

func (l *Link) connect() error {
	identity := l.cfg.Login.New()
	options := append([]nats.Option{
		nats.Name(l.cfg.Name),
		nats.Timeout(2 * time.Second),
		nats.RetryOnFailedConnect(true), nats.MaxReconnects(-1), nats.IgnoreAuthErrorAbort(),
		nats.ReconnectWait(250 * time.Millisecond), nats.ReconnectJitter(100*time.Millisecond, 100*time.Millisecond),
		nats.ReconnectBufSize(-1), // see the package comment
		nats.PingInterval(2 * time.Second), nats.MaxPingsOutstanding(2),
		nats.ConnectHandler(func(*nats.Conn) { l.accepted() }),
		nats.ReconnectHandler(func(*nats.Conn) { l.accepted() }),
		nats.ReconnectErrHandler(func(_ *nats.Conn, err error) { l.problem(err) }),
		nats.DisconnectErrHandler(func(_ *nats.Conn, err error) {
			l.deaf.Store(nil)
			l.problem(err)
		}),
		nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
			l.problem(err)
			l.denied(err)
		}),
		nats.ClosedHandler(func(*nats.Conn) { l.ended.Done() }),
	}, identity.Options(&net.Dialer{Timeout: 2 * time.Second, Control: netpolicy.NarrowSegments}, false)...)
	l.ended.Add(1)
	conn, err := nats.Connect(l.cfg.URL, options...)
	if err != nil {
		l.ended.Done()
		return fmt.Errorf("connect to NATS: %w", err)
	}
	identity.Bind(conn)
	l.conn.Store(conn)
	return nil
}

// Conn returns the current connection. The Link replaces a connection that the NATS client has closed.
func (l *Link) Conn() *nats.Conn { return l.conn.Load() }

// Refused returns why the server and this node do not accept each other's credentials, or nil if no such failure is
// known.
func (l *Link) Refused() error {
	if r := l.refused.Load(); r != nil {
		return r
	}
	return nil
}

// Down returns why there is no connection, or nil if there is one. A refused login is an ErrRefused.
func (l *Link) Down() error {
	if why := l.Refused(); why != nil {
		return fmt.Errorf("%w: %w", ErrRefused, why)
	}
	if l.Conn().IsConnected() {
		return nil
	}
	if why := l.lastErr.Load(); why != nil {
		return fmt.Errorf("there is no connection to NATS: %s", *why)
	}
	return errors.New("there is no connection to NATS")
}

func (l *Link) accepted() {
	l.lastErr.Store(nil)
	if l.refused.Swap(nil) != nil {
		l.cfg.Logger.Info("the NATS server accepts this node again", "for", l.cfg.Name)
	}
}

// problem notes a connection error. It logs a refused login once, and again only after a successful login or if the
// reason changes.
func (l *Link) problem(err error) {
	if err == nil {
		return
	}
	err = l.cfg.Login.Explain(err)
	text := Redact(err.Error())
	l.lastErr.Store(&text)
	l.cfg.Logger.Debug("NATS connection for "+l.cfg.Name, "error", err)
	refused, ok := errors.AsType[*RefusedError](err)
	if !ok {
		return
	}
	if before := l.refused.Swap(refused); before == nil || before.Why != refused.Why {
		l.cfg.Logger.Warn("no connection to NATS for "+l.cfg.Name, "error", refused)
	}
}

// renewed reconnects with the current content of the login's files.
func (l *Link) renewed() {
	if err := l.Conn().ForceReconnect(); err != nil {
		l.cfg.Logger.Debug("NATS connection for "+l.cfg.Name, "error", err)
	}
}

func (l *Link) unusable(err error) {
	l.cfg.Logger.Error("the NATS credential or TLS files changed but are invalid; keeping the current connection",
		"for", l.cfg.Name, "error", err)
}

// Close ends the connection. Requests that are under way fail.
func (l *Link) Close() {
	l.stop()
	l.running.Wait()
	l.Conn().Close()
	l.ended.Wait()
}
