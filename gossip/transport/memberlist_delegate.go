package transport

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/memberlist"

	"rescind/internal/network/delivery"
)

// A frame is a payload sent through memberlist. Its first byte is one of these kinds.
const (
	frameData    = 0 // One message follows.
	frameMany    = 2 // Several messages follow, each prefixed with its length.
	frameGoodbye = 1 // The memberlist name of a departing process follows.
	frameGossip  = 3 // One message follows, which the receiver passes on.
)

func frame(kind byte, rest []byte) []byte {
	return append(append(make([]byte, 0, 1+len(rest)), kind), rest...)
}

// frameAll puts one or more messages into one frame.
func frameAll(msgs [][]byte) []byte {
	if len(msgs) == 1 {
		return frame(frameData, msgs[0])
	}
	framed := []byte{frameMany}
	for _, msg := range msgs {
		framed = append(binary.AppendUvarint(framed, uint64(len(msg))), msg...)
	}
	return framed
}

var errFrame = errors.New("malformed message from a member")

// delegate receives memberlist's callbacks. They run on memberlist's packet loop or under its lock, so they must
// not block or call back into memberlist.
type delegate struct {
	m    *Memberlist
	self *presence
}

// NodeMeta returns the metadata that memberlist announces for this node.
func (d delegate) NodeMeta(int) []byte {
	return appendMetadata(nil, d.m.cfg.Node, d.m.cfg.Name)
}

// NotifyMsg handles a frame that a member has sent through memberlist.
func (d delegate) NotifyMsg(buf []byte) {
	switch {
	case len(buf) > 1 && buf[0] == frameData && sendable(buf[1:]):
		d.m.gate.deliver(d.m.Name(), buf[1:])
	case len(buf) > 1 && len(buf) <= 1+MaxDatagram && buf[0] == frameGossip:
		d.m.receiveGossip(buf[1:])
	case len(buf) > 1 && buf[0] == frameMany:
		d.deliverMany(buf[1:])
	case len(buf) > 1 && len(buf) <= 1+maxUniqueName && buf[0] == frameGoodbye:
		d.m.lost(d.m.roster.goodbye(string(buf[1:]), time.Now()), delivery.PeerLeft)
	default:
		d.m.counters.fail(errFrame)
	}
}

// deliverMany splits the payload of a frameMany frame, and delivers each message.
func (d delegate) deliverMany(buf []byte) {
	for len(buf) > 0 {
		size, n := binary.Uvarint(buf)
		if n <= 0 || size > uint64(len(buf)-n) || !sendable(buf[n:n+int(size)]) {
			d.m.counters.fail(errFrame)
			return
		}
		d.m.gate.deliver(d.m.Name(), buf[n:n+int(size)])
		buf = buf[n+int(size):]
	}
}

// LocalState and MergeRemoteState do nothing, because package gossip has its own anti-entropy.

func (delegate) LocalState(bool) []byte               { return nil }
func (delegate) MergeRemoteState(buf []byte, _ bool)  {}
func (d delegate) NotifyUpdate(node *memberlist.Node) { d.NotifyJoin(node) }

// NotifyAlive rejects memberlist's announcement of a live member if it contradicts this node's member table (the
// roster), or if that table is full.
func (d delegate) NotifyAlive(node *memberlist.Node) error {
	if node.Name == d.self.name {
		return nil
	}
	return d.m.roster.admits(node)
}

func (d delegate) NotifyJoin(node *memberlist.Node) {
	m := d.m
	if node.Name == d.self.name || d.self.over.Load() {
		return
	}
	old, ended, err := m.roster.join(node, time.Now())
	if err != nil {
		m.counters.fail(fmt.Errorf("%s at %s: %w", node.Name, node.Address(), err))
	}
	if old != nil {
		m.streams.empty(&old.lane, true)
	}
	for _, predecessor := range ended {
		m.lost(predecessor, delivery.PeerDead)
	}
	m.log.Debug("gossip: a member joined", "member", node.Name, "address", node.Address())
	m.changedSoon()
}

func (d delegate) NotifyLeave(node *memberlist.Node) {
	if node.Name != d.self.name && !d.self.over.Load() {
		d.m.lost(d.m.roster.gone(node.Name, time.Now()), delivery.PeerDead)
	}
}

// lost stops sending to a member that left or died. It does nothing if member is nil, which the roster returns when the
// member is unknown or its departure was already recorded.
func (m *Memberlist) lost(member *member, state delivery.PeerState) {
	if member == nil {
		return
	}
	m.streams.empty(&member.lane, true)
	m.log.Debug("gossip: a member is gone",
		"member", member.peer.Name, "address", member.peer.Address, "state", string(state))
	m.changedSoon()
	if state == delivery.PeerDead && len(m.roster.reachable()) == 0 {
		signal(m.joinNow) // keepJoined may be in the long pause of a node that has peers.
	}
}

// changedSoon wakes the goroutine that calls OnChange. Several changes may be coalesced into one call.
func (m *Memberlist) changedSoon() {
	select {
	case m.changed <- struct{}{}:
	default:
	}
}
