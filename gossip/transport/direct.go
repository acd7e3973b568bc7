package transport

import (
	"encoding/binary"
	"io"
	"net"
)

// A large message has a connection of its own, which passes memberlist by as our datagrams do:
//
//	dataMark 1 | length 4, big-endian | message
//
// It is sealed already. Memberlist would encrypt it again and copy it seven times, which took half of
// the time in which a new member joins.

// directVersion is the delegate protocol version of memberlist from which on a member takes such
// connections. Members announce it as their highest and go on speaking version 0, so that older ones accept them.
const directVersion = 1

// sendStream sends messages by one connection.
func (m *Memberlist) sendStream(to *member, msgs [][]byte) error {
	if len(msgs) > 1 || to.node.DMax < directVersion {
		return m.present.Load().list.SendReliable(to.node, frameAll(msgs))
	}
	conn, err := m.transport.DialTimeout(to.addr.String(), pathTimeout)
	if err != nil {
		return err
	}
	defer conn.Close()
	parts := net.Buffers{binary.BigEndian.AppendUint32([]byte{dataMark}, uint32(len(msgs[0]))), msgs[0]}
	_, err = parts.WriteTo(conn)
	return err
}

// receiveStream reads what follows the mark. Anybody can have sent it, so it takes room for the whole
// message before it takes memory.
func (m *Memberlist) receiveStream(conn *inboundConn) {
	defer conn.Close()
	var length [4]byte
	_, err := io.ReadFull(conn, length[:])
	size := binary.BigEndian.Uint32(length[:])
	if err != nil || size > MaxMessage {
		m.counters.fail(errFrame)
		return
	}
	if !conn.take(int64(size)) {
		return // the room counts it
	}
	msg := make([]byte, size)
	if _, err := io.ReadFull(conn.boundConn, msg); err != nil {
		m.counters.fail(errFrame)
		return
	}
	m.receive(msg)
}
