package transport

import (
	"context"
	"fmt"
	"net/netip"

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
			case d.isGossip:
				if err := m.present.Load().list.SendBestEffort(d.to.node, frame(frameGossip, d.msg)); err != nil {
					m.counters.fail(err)
				}
			case d.to != nil:
				s.send(d.msg, d.to)
			default:
				s.send(d.msg, m.roster.reachable()...)
			}
		case <-ctx.Done():
			return
		}
	}
}

// send sends one small message as a datagram. If UDP to a member is known to be blocked, send uses TCP instead.
func (s *datagramSender) send(msg []byte, members ...*member) {
	telemetry.MarkStage(s.cfg.Name, telemetry.Sending)
	s.marked, s.addrs = append(append(s.marked[:0], dataMark), msg...), s.addrs[:0]
	for _, to := range members {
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
