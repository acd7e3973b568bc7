package transport

import (
	"context"
	"fmt"

	"rescind/internal/telemetry"
)

// Broadcast sends msg to all other members that are known to be alive. It never blocks. If a queue is full, the
// message is dropped and counted. The caller must not modify msg afterwards.
func (m *Memberlist) Broadcast(msg []byte) {
	switch {
	case m.closing.Load():
		m.counters.drop(1)
	case !sendable(msg):
		m.counters.drop(1)
		m.counters.fail(errTooLarge)
	case len(msg) > MaxDatagram:
		for _, to := range m.roster.reachable() {
			m.streams.push(to, msg)
		}
	default:
		if to := len(m.roster.reachable()); to > 0 {
			m.enqueue(datagram{msg: msg}, to)
		}
	}
}

// Send sends msg to one member. It never blocks. It returns false if the member is not known to be alive, the
// message is too large for it, or the queue is full. A true result does not guarantee delivery. The caller must not
// modify msg afterwards.
func (m *Memberlist) Send(to Node, msg []byte) bool {
	if m.closing.Load() || !sendable(msg) {
		m.counters.drop(1)
		return false
	}
	member := m.roster.find(to)
	switch {
	case member == nil:
		return false
	case len(msg) > MaxDatagram && member.datagramsOnly():
		m.counters.drop(1)
		return false // The caller can use another transport or smaller messages.
	case len(msg) > MaxDatagram:
		return m.streams.push(member, msg)
	default:
		return m.enqueue(datagram{to: member, msg: msg}, 1)
	}
}

func (m *Memberlist) enqueue(d datagram, destinations int) bool {
	select {
	case m.datagrams <- d:
		return true
	default:
		m.counters.drop(destinations)
		return false
	}
}

// sendDatagrams sends queued datagrams until ctx ends. It blocks only if this host's network buffer is full.
func (m *Memberlist) sendDatagrams(ctx context.Context) {
	for {
		select {
		case d := <-m.datagrams:
			m.sendDatagram(d)
		case <-ctx.Done():
			return
		}
	}
}

func (m *Memberlist) sendDatagram(d datagram) {
	if d.flushed != nil {
		close(d.flushed)
		return
	}
	telemetry.MarkStage(m.cfg.Name, telemetry.Sending)
	m.marked = append(append(m.marked[:0], dataMark), d.msg...)
	if d.to != nil {
		m.sendSmall(d.to, d.msg)
		return
	}
	for _, to := range m.roster.reachable() {
		m.sendSmall(to, d.msg)
	}
}

// sendSmall sends one small message as a datagram. The caller has already put the marker byte and msg into the buffer
// m.marked. If UDP to the member is known to be blocked, sendSmall sends msg over TCP instead.
func (m *Memberlist) sendSmall(to *member, msg []byte) {
	if to.streamsOnly() {
		m.streams.push(to, msg)
		return
	}
	m.sendMarked(to)
}

func (m *Memberlist) sendMarked(to *member) {
	if err := m.transport.send(to.addr, m.marked); err != nil {
		m.counters.drop(1)
		m.counters.fail(fmt.Errorf("send to %s: %w", to.addr, err))
		return
	}
	m.counters.sent(len(m.marked) - 1)
}

// receive passes a message to the handler. The message came straight from a socket, bypassing memberlist, so it is not
// authenticated yet. The handler must decrypt it.
func (m *Memberlist) receive(msg []byte) {
	if !sendable(msg) {
		m.counters.fail(errFrame)
		return
	}
	m.gate.deliver(m.Name(), msg)
}

// flush waits until all previously queued messages have been sent, or until ctx ends.
func (m *Memberlist) flush(ctx context.Context) error {
	mark := datagram{flushed: make(chan struct{})}
	select {
	case m.datagrams <- mark:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	select {
	case <-mark.flushed:
		return m.streams.close(ctx)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
