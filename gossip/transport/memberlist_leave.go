package transport

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// maxLeave limits how long Close waits, whatever the deadline of its context.
const maxLeave = 5 * time.Second

// Close sends the queued messages, notifies the other members that this node is leaving, and stops the transport.
// It waits until the deadline of ctx, but at most five seconds. An error means that other members may consider this
// node dead, but the transport is closed in any case. The handler is never called after Close returns. Further
// calls wait for the first call and return its result.
func (m *Memberlist) Close(ctx context.Context) error {
	m.once.Do(func() {
		m.closing.Store(true)
		m.stopWatchingAddress()
		ctx, cancel := context.WithTimeout(ctx, maxLeave)
		defer cancel()
		m.err = m.leave(ctx)
		m.err = errors.Join(m.err, m.halt())
	})
	return m.err
}

// leaveWithin limits how long memberlist gossips about the departure. That gossip is only a fallback, because this node
// also sends every member a goodbye message directly.
const leaveWithin = 500 * time.Millisecond

func (m *Memberlist) leave(ctx context.Context) error {
	if err := m.flush(ctx); err != nil {
		return fmt.Errorf("send what is queued before leaving gossip: %w", err)
	}
	m.goodbye()
	deadline, _ := ctx.Deadline()
	self := m.present.Load()
	if self.over.Load() { // Memberlist was shut down for a change of address and not restarted, so it cannot leave.
		return nil
	}
	if err := self.list.Leave(max(min(time.Until(deadline), leaveWithin), time.Millisecond)); err != nil {
		// This is normal when all members leave together. The goodbye message above has already notified them.
		m.log.Debug("memberlist could not announce that this node is leaving", "error", err)
	}
	m.goodbye() // Send it again, because datagrams can be lost.
	return nil
}

// goodbye sends every member a frame that lets it distinguish a departure from a crash. Memberlist knows the
// difference, but does not expose it.
func (m *Memberlist) goodbye() {
	self := m.present.Load()
	for _, to := range m.roster.reachable() {
		if err := self.list.SendBestEffort(to.node, frame(frameGoodbye, []byte(self.name))); err != nil {
			m.counters.fail(err)
		}
	}
}

// halt stops the transport without notifying other members, as a crash would, and waits for all goroutines of this
// package. Memberlist's own goroutines end soon afterwards, at the latest when a pending probe times out.
func (m *Memberlist) halt() error {
	m.closing.Store(true)
	m.gate.close()
	m.stop()
	m.stopWatchingAddress()
	err := errors.Join(m.present.Load().list.Shutdown(), m.transport.Shutdown())
	m.streams.running.Wait()
	m.running.Wait()
	return err
}
