package transport

import (
	"context"
	"fmt"
)

// Close publishes the queued messages, waits until the server has received them, and disconnects. It waits until
// ctx ends, but at most five seconds. An error means that messages may have been lost, but the transport is closed
// in any case. The handler and OnChange must not call Close, and are never called after Close returns. Further
// calls wait for the first call and return its result.
func (n *NATS) Close(ctx context.Context) error {
	n.once.Do(func() {
		n.closing.Store(true)
		ctx, cancel := context.WithTimeout(ctx, maxLeave)
		defer cancel()
		if err := n.flush(ctx); err != nil {
			n.err = fmt.Errorf("send what is queued before leaving NATS: %w", err)
		}
		n.halt()
	})
	return n.err
}

// flush waits until the server has received all previously queued messages, or until ctx ends. It returns
// immediately if there is no connection.
func (n *NATS) flush(ctx context.Context) error {
	if !n.link.up.Load() {
		return nil
	}
	mark := publication{flushed: make(chan struct{})}
	select {
	case n.queue <- mark:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	select {
	case <-mark.flushed:
		if err := n.conn.FlushWithContext(ctx); err != nil && n.conn.Load().IsConnected() {
			return err
		}
		return nil // A connection lost during the flush is treated like no connection.
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// halt disconnects, and waits for every goroutine that runs code of this package.
func (n *NATS) halt() {
	n.overrun()
	n.gate.close()
	n.stop()
	n.conn.Load().Close()
	n.running.Wait()
	n.conn.Load().Close() // NATS.connect may have created the connection meanwhile.
	n.ended.Wait()
	n.link.up.Store(false)
}
