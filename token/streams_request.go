package token

// This file cancels the context of a running GET behind Middleware when the request's token is logged out.

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/internal/base/secret"
	"rescind/internal/protocol/nodeapi"
)

// logoutGrace is how long a request runs before a logout can cancel it. Ordinary requests finish within that time, so
// they are never interrupted, and need no watch.
const logoutGrace = time.Second

// OutliveLogout keeps a logout, and a node that cannot decide, from ending the context of a GET; see [Middleware]. Use
// it for a download that must finish. It also exempts the route from a Middleware around the whole router, but not
// from [EndWithToken].
func OutliveLogout() Option {
	return func(m *middleware) { m.outlives = true }
}

// serveAdmitted serves r, whose token is v, with the context that the route's options call for.
func (m *middleware) serveAdmitted(w http.ResponseWriter, r *http.Request, v *Verified, next http.Handler) {
	ctx := r.Context()
	mayStream := r.Method == http.MethodGet || r.Method == http.MethodConnect // HTTP/2 opens a WebSocket with CONNECT.
	switch {
	case m.watcher != nil:
		watched, stop := UntilRevoked(ctx, m.watcher, v)
		defer stop()
		ending := &tokenContext{Context: watched}
		defer m.endResponse(w, r, ending)
		ctx = NewContext(ending, v)
	case m.outlives:
		exempt(ctx)
		ctx = NewContext(ctx, v)
	case mayStream && m.verifier.config.Checker != nil:
		ending := &logoutContext{Context: ctx, val: v}
		defer ending.leave()
		defer m.endResponse(w, r, ending)
		ctx = ending
	default:
		ctx = NewContext(ctx, v)
	}
	next.ServeHTTP(w, r.WithContext(ctx))
}

// logoutContext is the context of a GET behind Middleware. FromContext finds the request's token in it. It ends when
// its parent ends, when the token is logged out, or when the node refuses checks.
//
// The watch starts only at the first call of Done or Err. A handler that calls neither causes no further allocation.
type logoutContext struct {
	secret.Named[*logoutContext]

	// Fiber's adaptor copies a context's values by reflection. It finds the parent and the token by the names of these
	// three fields, which are those of package context.
	context.Context
	//lint:ignore U1000 Only that reflection reads the field.
	key contextKey
	val *Verified

	watch    atomic.Pointer[logoutWatch] // This is set once, by watched.
	isExempt atomic.Bool                 // A route further in has the option OutliveLogout.
	revocationMark
}

// logoutWatch is the part of a logoutContext that a waiting handler needs.
type logoutWatch struct {
	// link connects ctx to the request's original context, in a way that leave can undo.
	link detachableParent

	// ctx is a child of link, and supplies the Done and Err of the logoutContext. A logout calls cancel.
	ctx    context.Context
	cancel context.CancelCauseFunc

	// watching is a child of ctx. The token is watched until watching ends, so stopWatching does not cancel ctx.
	watching     context.Context
	stopWatching context.CancelFunc
}

// logoutContextKey finds the innermost logoutContext.
type logoutContextKey struct{}

func (c *logoutContext) Done() <-chan struct{} { return c.watched().ctx.Done() }
func (c *logoutContext) Err() error            { return c.watched().ctx.Err() }

func (c *logoutContext) Value(key any) any {
	switch key.(type) {
	case contextKey:
		return c.val
	case logoutContextKey, nodeapi.RevocationObserverKey:
		return c
	}
	if w := c.watch.Load(); w != nil {
		return w.ctx.Value(key) // Package context finds the cause, and attaches children, through Value.
	}
	return c.Context.Value(key)
}

// exempt keeps every logoutContext in ctx from ending at a logout.
func exempt(ctx context.Context) {
	if c, ok := ctx.Value(logoutContextKey{}).(*logoutContext); ok {
		c.isExempt.Store(true)
		exempt(c.Context)
	}
}

// watched returns the watch of c, and starts it at the first call.
func (c *logoutContext) watched() *logoutWatch {
	if w := c.watch.Load(); w != nil {
		return w
	}

	w := &logoutWatch{link: detachableParent{Context: c.Context}}
	w.ctx, w.cancel = context.WithCancelCause(&w.link)
	w.watching, w.stopWatching = context.WithCancel(w.ctx)
	if !c.watch.CompareAndSwap(nil, w) {
		w.cancel(nil)
		return c.watch.Load()
	}

	age := max(0, c.val.verifier.config.Now().Sub(c.val.at))
	if age >= logoutGrace {
		c.watchToken(w)
		return w
	}
	grace := time.AfterFunc(logoutGrace-age, func() { c.watchToken(w) })
	context.AfterFunc(w.watching, func() { grace.Stop() })
	return w
}

// watchToken cancels w at a logout, until w.watching ends.
func (c *logoutContext) watchToken(w *logoutWatch) {
	if w.watching.Err() != nil {
		return
	}
	end := func(cause error) {
		if isLogoutOrRefusal(cause) && !c.isExempt.Load() {
			w.cancel(cause)
		}
	}
	watcher := c.val.verifier.node.Watcher()
	context.AfterFunc(w.watching, c.val.openStreams(watcher, end, watchLogouts))
}

// leave runs when the middleware returns. It does not cancel c, because some routers call their handler only
// afterwards.
//
// net/http cancels the parent context at the end of the request, which releases the watch. Another server's context may
// never end, as in fasthttp, so leave then releases the watch itself.
func (c *logoutContext) leave() {
	w := c.watch.Load()
	if w == nil {
		return
	}

	parentEndsWithRequest := c.Context.Done() != nil && c.Context.Value(http.ServerContextKey) != nil
	if !parentEndsWithRequest {
		w.stopWatching()
		w.link.detach()
	}
}

// detachableParent wraps a parent context so that its one child can be unregistered without being cancelled.
//
// If the parent's cancellation is not implemented by package context, that package registers the child through the
// method AfterFunc. The registration may need a goroutine, which would leak if the parent never ended. detach undoes
// the registration.
type detachableParent struct {
	context.Context
	stop func() bool // nil unless AfterFunc has been called
}

func (p *detachableParent) AfterFunc(f func()) (stop func() bool) {
	p.stop = context.AfterFunc(p.Context, f)
	return p.stop
}

func (p *detachableParent) detach() {
	if p.stop != nil {
		p.stop()
	}
}

// isLogoutOrRefusal reports whether a check has failed because of a logout, or because the node cannot decide. It is
// false for an expiry, a rotation and a forced refresh, which all leave the user logged in.
func isLogoutOrRefusal(err error) bool {
	isLogout := (errors.Is(err, ErrRevoked) && !errors.Is(err, ErrReused)) || errors.Is(err, ErrPredated)
	return isLogout || isUndecided(err)
}

// checkList looks v up in the revocation list again, without checking its signature or its expiry. It returns an error
// only if the token is logged out, or the node cannot decide.
func (v *Verified) checkList() error {
	options := verifyOptions{checkTerms: v.terms}
	options.purpose = forStream
	err := v.verifier.checkRevocation(v.signed.Get(), &options, rescind.MillisOf(v.verifier.config.Now()))
	if !isLogoutOrRefusal(err) {
		return nil
	}
	return err
}
