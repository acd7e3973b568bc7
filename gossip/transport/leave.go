package transport

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// maxLeave bounds the leaving where ctx has no deadline.
const maxLeave = 5 * time.Second

// Close sends what is queued, tells the other members that this one leaves, and
// stops; all within ctx, of which the deadline counts, at most five seconds.
// An error says that the others may take this member for dead; the transport is
// closed all the same. Once Close returns, the handler is not called any more.
// Further calls wait for the first and return what it returned.
func (m *Memberlist) Close(ctx context.Context) error {
	m.once.Do(func() {
		m.closing.Store(true)
		m.stay()
		ctx, cancel := context.WithTimeout(ctx, maxLeave)
		defer cancel()
		m.err = m.leave(ctx)
		m.err = errors.Join(m.err, m.halt())
	})
	return m.err
}

// leaveWithin bounds the time in which memberlist spreads the news by gossip.
// That is the second way: everybody gets the goodbye straight.
const leaveWithin = 500 * time.Millisecond

func (m *Memberlist) leave(ctx context.Context) error {
	if err := m.flush(ctx); err != nil {
		return fmt.Errorf("send what is queued before leaving gossip: %w", err)
	}
	m.goodbye()
	deadline, _ := ctx.Deadline()
	self := m.present.Load()
	if self.over.Load() { // it could not take part at its new address
		return nil
	}
	if err := self.list.Leave(max(min(time.Until(deadline), leaveWithin), time.Millisecond)); err != nil {
		// Usual where all members leave together. They have had the goodbye.
		m.log.Debug("memberlist could not announce that this node is leaving", "error", err)
	}
	m.goodbye() // again, since datagrams get lost
	return nil
}

// goodbye makes the difference between left and dead: memberlist knows it, but
// does not tell.
func (m *Memberlist) goodbye() {
	self := m.present.Load()
	for _, to := range m.roster.reachable() {
		if err := self.list.SendBestEffort(to.node, frame(frameGoodbye, []byte(self.name))); err != nil {
			m.counters.fail(err)
		}
	}
}

// halt stops without a word, as a crash would, and waits for every goroutine of
// this package. memberlist's own end soon after: a probe under way, at its
// time-out.
func (m *Memberlist) halt() error {
	m.closing.Store(true)
	m.gate.close()
	m.stop()
	m.stay()
	err := errors.Join(m.present.Load().list.Shutdown(), m.transport.Shutdown())
	m.streams.running.Wait()
	m.running.Wait()
	return err
}
