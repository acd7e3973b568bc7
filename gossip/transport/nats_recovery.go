package transport

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/nats-io/nats.go"
)

// The NATS client repairs a lost connection, but not these two faults:
//
//   - A server removes a subscription when it withdraws the permission, and does not restore it with the permission.
//   - The client closes its connection for good after any error from the server that it does not know.
//
// The goroutine runProbes repairs both.

// connection holds the current client connection, which NATS.reopen replaces. It is nil until NATS.connect has
// created the first one, and the link is down meanwhile.
type connection struct{ atomic.Pointer[nats.Conn] }

// FlushWithContext waits for a round trip to the server.
func (c *connection) FlushWithContext(ctx context.Context) error {
	return c.Load().FlushWithContext(ctx)
}

// reopen replaces the connection if the NATS client has closed it, or has failed to create it.
func (n *NATS) reopen(ctx context.Context) {
	closed := n.conn.Load()
	isOpen := closed != nil && !closed.IsClosed()
	if isOpen || n.closing.Load() {
		return
	}
	n.ended.Wait() // A late callback of the closed connection would overwrite the state of the new one.
	if err := closed.LastError(); err != nil {
		n.problem(closed, nil, err)
	}
	if err := n.connect(ctx); err != nil {
		n.problem(closed, nil, err)
		return
	}
	n.counters.reconnects.Add(1)
}

// resubscribe renews the subscriptions, and returns an error if the server denies one of them.
func (n *NATS) resubscribe() error {
	conn := n.conn.Load()
	before := conn.LastError()
	if err := n.subscribeAll(); err != nil {
		return err
	}
	if err := conn.FlushTimeout(probeTimeout); err != nil {
		return fmt.Errorf("subscribe again: %w", err)
	}
	return n.denialSince(before)
}

// denialSince returns an error if the server has denied a subject again. The parameter before is an earlier result of
// the connection's LastError.
func (n *NATS) denialSince(before error) error {
	if err := n.conn.Load().LastError(); !errors.Is(err, before) && errors.Is(err, nats.ErrPermissionViolation) {
		return fmt.Errorf("%w; grant %s", err, n.cfg.grants())
	}
	return nil
}
