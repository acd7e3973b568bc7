package database

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"time"

	"rescind/internal/base/telemetry"
)

// recheckEvery is how often an open connection makes sure that its URL is still the current one. A server keeps the
// sessions of a login that it has replaced, but may take their rights away.
const recheckEvery = 5 * time.Second

// Follow is like [Open], but the pool calls read for the URL of each new connection, so that a platform can rotate the
// login. The pool keeps its URL while read fails, or returns a URL that cannot replace it.
func Follow(rawURL string, read func() (string, error), log *slog.Logger) (*sql.DB, error) {
	first, err := parse(rawURL)
	if err != nil {
		return nil, err
	}
	return newPool(&follower{
		read: read, log: log, driver: first.Driver(), current: first, proven: first,
		refusals: telemetry.LogLimiter{Period: time.Minute},
	}), nil
}

// follower is a driver.Connector for a URL that changes.
type follower struct {
	read   func() (string, error)
	log    *slog.Logger
	driver driver.Driver

	refusals telemetry.LogLimiter

	// mu guards the fields below. It is held during read, so that an older URL cannot replace a newer one.
	mu        sync.Mutex
	current   *target // current is the latest URL that was fit for use.
	proven    *target // proven is the latest URL that has connected, or else the first one.
	complaint string  // complaint is why the latest read was of no use. It keeps the log from repeating that.
}

func (f *follower) Driver() driver.Driver { return f.driver }

// Connect tries the current URL. Some platforms publish a password before the server accepts it, so Connect falls back
// on the login that last worked at the same server.
func (f *follower) Connect(ctx context.Context) (driver.Conn, error) {
	current, proven := f.refresh()
	conn, err := f.connect(ctx, current)
	if err == nil || proven.text == current.text || !proven.hasServerOf(current) {
		return conn, err
	}
	if conn, fallbackErr := f.connect(ctx, proven); fallbackErr == nil {
		return conn, nil
	}
	return nil, err
}

func (f *follower) connect(ctx context.Context, t *target) (driver.Conn, error) {
	conn, err := t.Connect(ctx)
	if err != nil {
		return nil, err
	}
	full, ok := conn.(fullConn)
	if !ok {
		return nil, errors.Join(errors.New("the driver lacks a method that the pool needs"), conn.Close())
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	f.proven = t
	return &followingConn{fullConn: full, follower: f, target: t, checked: time.Now()}, nil
}

// canReplace reports whether a connection to old should give way to one with the current URL. At the same server, the
// new login must work first, because the server may refuse both logins while it keeps the open sessions. A connection
// to another server always gives way, because nodes that write to two servers would miss each other's logouts.
func (f *follower) canReplace(ctx context.Context, old *target) bool {
	current, proven := f.refresh()
	switch {
	case current.text == old.text:
		return false
	case current.text == proven.text, !old.hasServerOf(current):
		return true
	}

	trial, err := f.connect(ctx, current)
	if err != nil {
		f.refusals.Do(time.Now(), "login", func(int) {
			f.log.Warn("the new URL in store.url-file does not work yet; keeping the open connections", "error", err)
		})
		return false
	}
	_ = trial.Close() // The login has worked in any case.
	return true
}

// refresh reads the URL again, with the certificates that it names.
func (f *follower) refresh() (current, proven *target) {
	f.mu.Lock()
	defer f.mu.Unlock()
	next, err := f.readNextLocked()
	if err != nil {
		if err.Error() != f.complaint {
			f.log.Warn("cannot use the content of store.url-file; keeping the previous URL", "error", err)
		}
		f.complaint = err.Error()
		return f.current, f.proven
	}

	if next.text != f.current.text {
		f.log.Info("store.url-file has changed; connecting with the new URL")
	}
	f.current = next
	f.complaint = ""
	return f.current, f.proven
}

func (f *follower) readNextLocked() (*target, error) {
	text, err := f.read()
	if err != nil {
		return nil, err
	}
	next, err := parse(text)
	if err != nil {
		return nil, err
	}
	return next, f.current.checkSuccessor(next)
}

// checkSuccessor returns an error if next must not replace t in a running node. A file that is half written often holds
// a valid URL, which names another host or database, or lacks the parameters that ask for TLS.
func (t *target) checkSuccessor(next *target) error {
	const cure = "; if the file is complete, restart the node to apply it"
	hasLostLogin := t.url.User != nil && next.url.User == nil
	isShorter := next.url.AfterLogin != t.url.AfterLogin && strings.HasPrefix(t.url.AfterLogin, next.url.AfterLogin)
	switch {
	case hasLostLogin, isShorter:
		return errors.New("the URL looks cut off" + cure)
	case next.isPostgres != t.isPostgres, next.url.Database != t.url.Database:
		return errors.New("the URL names another database, which may lack logouts that only running nodes hold; " +
			"before you restart the node to apply it, follow docs/library/restore-database.md")
	case next.tls.protection() < t.tls.protection():
		return errors.New("the URL asks less of TLS than the previous one" + cure)
	}
	return nil
}

// hasServerOf reports whether both URLs have the same address before their parameters.
func (t *target) hasServerOf(other *target) bool {
	return t.url.Host == other.url.Host && t.url.Socket == other.url.Socket
}

// fullConn has the methods of database/sql/driver that both drivers implement.
type fullConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.NamedValueChecker
	driver.Pinger
	driver.QueryerContext
	driver.SessionResetter
}

// followingConn is a connection that leaves the pool once its URL has been replaced.
type followingConn struct {
	fullConn
	follower *follower
	target   *target
	checked  time.Time
}

// ResetSession runs before the pool reuses the connection. After driver.ErrBadConn, the pool takes another one.
func (c *followingConn) ResetSession(ctx context.Context) error {
	if time.Since(c.checked) >= recheckEvery {
		c.checked = time.Now()
		if c.follower.canReplace(ctx, c.target) {
			return driver.ErrBadConn
		}
	}
	return c.fullConn.ResetSession(ctx)
}
