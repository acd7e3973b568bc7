package natsconn

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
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
	dialer   Dialer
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

// Dial tries each server once, and then goes on in the background. It fails only for invalid settings. The caller must
// Close the Link.
func Dial(cfg Config) (*Link, error) {
	if err := cfg.Login.Check(cfg.URL); err != nil {
		return nil, fmt.Errorf("connect to NATS: %w", err)
	}
	ctx, stop := context.WithCancel(context.Background())
	l := &Link{cfg: cfg, dialer: Dialer{URL: cfg.URL, Login: cfg.Login}, stop: stop}
	if err := l.connect(ctx); err != nil {
		stop()
		return nil, err
	}

	renewal := Renewal{IsWorking: l.isWorking, UseSubjects: subscribeToReplies, Logger: cfg.Logger.With("for", cfg.Name)}
	l.running.Go(func() { l.dialer.KeepRenewing(ctx, renewal) })
	l.running.Go(func() { l.repair(ctx) })
	return l, nil
}

// maxLinkRedial is short, because requests fail while a Link is down.
const maxLinkRedial = 300 * time.Millisecond

func (l *Link) connect(ctx context.Context) error {
	options := []nats.Option{
		nats.Name(l.cfg.Name),
		nats.CustomReconnectDelay(func(pass int) time.Duration { return RedialDelay(pass, maxLinkRedial) }),
		nats.ReconnectBufSize(-1), // see the package comment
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
	}
	l.ended.Add(1)
	if _, err := l.dialer.Connect(ctx, func(*nats.Conn) { l.accepted() }, options...); err != nil {
		l.ended.Done()
		return fmt.Errorf("connect to NATS: %w", err)
	}
	return nil
}

// Conn returns the current connection. The Link replaces a connection that the NATS client has closed.
func (l *Link) Conn() *nats.Conn { return l.dialer.Conn() }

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
	err = l.dialer.Explain(err)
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

func (l *Link) isWorking() bool { return l.Conn().IsConnected() && l.deaf.Load() == nil }

// subscribeToReplies uses the one permission that every request needs.
func subscribeToReplies(conn *nats.Conn) error {
	_, err := conn.SubscribeSync(conn.NewInbox() + ".*")
	return err
}

// Close ends the connection. Requests that are under way fail.
func (l *Link) Close() {
	l.stop()
	l.running.Wait()
	l.Conn().Close()
	l.ended.Wait()
}
