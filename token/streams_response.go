package token

// This file keeps a client from getting a truncated success after Middleware has ended the request's context.

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"

	"rescind/internal/protocol/nodeapi"
	"rescind/token/internal/response"
)

// revocationMark records whether a handler has revoked anything with its request's context.
type revocationMark struct{ hasRevoked atomic.Bool }

// mark records a revocation in m. It also notifies any outer middleware, whose own mark is in the context parent.
func (m *revocationMark) mark(parent context.Context) {
	m.hasRevoked.Store(true)
	nodeapi.NoteRevocation(parent)
}

// tokenContext is the context of a request behind EndWithToken.
type tokenContext struct {
	context.Context // This comes from UntilRevoked.
	revocationMark
	isWatched atomic.Bool // The handler has called Done or Err, so the end may have interrupted it.
}

func (c *tokenContext) Done() <-chan struct{} {
	c.isWatched.Store(true)
	return c.Context.Done()
}

func (c *tokenContext) Err() error {
	c.isWatched.Store(true)
	return c.Context.Err()
}

func (c *tokenContext) Value(key any) any {
	if key == (nodeapi.RevocationObserverKey{}) {
		return c
	}
	return c.Context.Value(key)
}

func (c *tokenContext) ObserveRevocation()  { c.mark(c.Context) }
func (c *logoutContext) ObserveRevocation() { c.mark(c.Context) }

// interruption returns the cause of the context's end, if that end may have cut the handler's response short. A handler
// that logs its own caller out is not interrupted: it expects the end, and answers.
func (c *tokenContext) interruption() error {
	if !c.isWatched.Load() || c.hasRevoked.Load() {
		return nil
	}
	return context.Cause(c.Context)
}

// interruption returns the cause of the context's end, unless the handler has never called Done or Err, or has itself
// revoked something.
func (c *logoutContext) interruption() error {
	w := c.watch.Load()
	if w == nil || c.hasRevoked.Load() {
		return nil
	}
	return context.Cause(w.ctx)
}

// endResponse runs when the handler has returned or panicked. If a failed check has cancelled the handler's context,
// the response may be incomplete. The client then gets an error status, or a broken transfer if the response has begun.
// [Middleware] lists the responses that are left alone.
func (m *middleware) endResponse(w http.ResponseWriter, r *http.Request, ctx interface{ interruption() error }) {
	cause := ctx.interruption()
	if _, isRefusal := errors.AsType[*Error](cause); isRefusal {
		response.EndIncomplete(w, r, func() { m.refuse(w, r, cause) })
	}
}
