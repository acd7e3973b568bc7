package transport

import (
	"context"
	"fmt"
	"net/netip"

	"rescind/internal/network/delivery"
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
// message is too large for it, the queue is full or the write fails. A true result does not guarantee delivery. The
// caller must not modify msg afterwards.
func (m *Memberlist) Send(to delivery.Node, msg []byte) bool {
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
	case len(msg) > MaxDatagram, member.streamsOnly():
		return m.streams.push(member, msg)
	default:
		return m.sendNow(member, msg)
	}
}

// sendNow writes one datagram on the caller's goroutine. That costs less than waking the goroutine that sends
// broadcasts. On Linux, the write never waits for buffer space.
func (m *Memberlist) sendNow(to *member, msg []byte) bool {
	if err := m.transport.send(to.addr, append([]byte{dataMark}, msg...)); err != nil {
		m.counters.drop(1)
		m.counters.fail(fmt.Errorf("send to %s: %w", to.addr, err))
		return false
	}
	m.counters.sent(len(msg))
	return true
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

// datagramSender holds the buffers of the goroutine that sends datagrams.
type datagramSender struct {
	*Memberlist
	marked []byte // the marker byte and the message
	addrs  []netip.AddrPort
}

// sendDatagrams sends queued datagrams until ctx ends.
func (m *Memberlist) sendDatagrams(ctx context.Context) {
	s := datagramSender{Memberlist: m}
	for {
		select {
		case d := <-m.datagrams:
			switch {
			case d.flushed != nil:
				close(d.flushed)
			case d.gossipTo != nil:
				if err := m.present.Load().list.SendBestEffort(d.gossipTo.node, frame(frameGossip, d.msg)); err != nil {
					m.counters.fail(err)
				}
			default:
				s.broadcast(d.msg)
			}
		case <-ctx.Done():
			return
		}
	}
}

// broadcast sends one small message to each member as a datagram, or over TCP if UDP to it is known to be blocked.
func (s *datagramSender) broadcast(msg []byte) {
	s.marked, s.addrs = append(append(s.marked[:0], dataMark), msg...), s.addrs[:0]
	for _, to := range s.roster.reachable() {
		if to.streamsOnly() {
			s.streams.push(to, msg)
		} else {
			s.addrs = append(s.addrs, to.addr)
		}
	}
	sent := len(s.addrs)
	s.transport.writer.WriteAll(s.marked, s.addrs, func(to netip.AddrPort, err error) {
		sent--
		s.counters.drop(1)
		s.counters.fail(fmt.Errorf("send to %s: %w", to, err))
	})
	for range sent {
		s.counters.sent(len(msg))
	}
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
