package token

import (
	"context"
	"net/http"
	"time"

	"rescind"
)

// Watcher notifies callers when a token is revoked. *cluster.Node implements it.
type Watcher interface {
	// WatchToken calls revoked once, as soon as a revocation covers the token, or immediately if one already does.
	// stop ends the watch, and must not wait for revoked to return.
	WatchToken(t rescind.Token, revoked func()) (stop func())
}

// AliveWatcher is a Watcher that can stop receiving revocations, for example because it is closed. *cluster.Node
// implements it.
type AliveWatcher interface {
	Watcher

	// Alive returns a context that ends when the Watcher stops receiving revocations.
	Alive() context.Context
}

// EndWithToken cancels a request's context as soon as its token is revoked or expires. Use it for long-lived
// connections, such as WebSockets and event streams. The context's cause is an [*Error] that matches ErrRevoked or
// ErrExpired, or ErrNotReady if w is an [AliveWatcher] that was closed or has failed. Handlers must watch the
// context, and a handler that has hijacked the connection must close it.
//
// w is usually the Checker. EndWithToken panics if w is nil, because connections would then silently outlive a
// logout.
func EndWithToken(w Watcher) Option {
	if w == nil {
		panic("token: EndWithToken needs a Watcher, and got nil")
	}
	if a, ok := w.(AliveWatcher); ok {
		a.Alive() // a nil node panics now, not at the first request
	}
	return func(m *middleware) { m.watcher = w }
}

// UntilRevoked returns a context that ends when ctx ends, when w reports that v is revoked, or when v expires,
// allowing for the verifier's leeway. Use it where [EndWithToken] does not fit, such as for a token that arrives
// over an open connection. The caller must call stop, which releases about 1 KiB.
//
// Unless ctx ended first, [context.Cause] returns an [*Error] that matches ErrRevoked or ErrExpired. It matches
// ErrNotReady instead if w is a [ClockChecker] that distrusts the clock when the token expires, or an
// [AliveWatcher] that has stopped receiving revocations.
func UntilRevoked(ctx context.Context, w Watcher, v *Verified) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	end := func() { cancel(v.revokedError(w)) }
	stopAliveWatch := func() bool { return true }
	if a, ok := w.(AliveWatcher); ok {
		stopAliveWatch = context.AfterFunc(a.Alive(), func() { cancel(errWatcherStopped) })
	}
	stops := []func(){w.WatchToken(v.Token, end)}
	for name := range v.aliases {
		stops = append(stops, w.WatchToken(name, end))
	}
	if v.except != "" {
		stops = append(stops, v.watchAsOther(w, end))
	}
	expiry := time.AfterFunc(v.Token.ExpiresAt.Time().Add(v.leeway).Sub(v.at), func() { cancel(expiredBy(w)) })
	return ctx, func() {
		for _, stop := range stops {
			stop()
		}
		expiry.Stop()
		stopAliveWatch()
		cancel(nil)
	}
}

// expiredBy returns the error for a token whose expiry timer has fired: errExpired, or errClock if w distrusts the
// clock.
func expiredBy(w Watcher) error {
	if c, ok := w.(Checker); ok && !KnowsTime(c) {
		return errClock
	}
	return errExpired
}

var (
	errRevoked        = refuse(ErrRevoked, "revocation", "the token has been revoked")
	errWatcherStopped = refuse(ErrNotReady, "revocation", "this node has stopped receiving revocations")
	errExpired        = refuseClaim(ErrExpired, "time", "exp", "the token has expired", "")
)

// serveUntilRevoked serves r with a context that ends when its token is revoked or expires.
func (m *middleware) serveUntilRevoked(w http.ResponseWriter, r *http.Request, v *Verified, next http.Handler) {
	ctx, stop := UntilRevoked(NewContext(r.Context(), v), m.watcher, v)
	defer stop()
	next.ServeHTTP(w, r.WithContext(ctx))
}
