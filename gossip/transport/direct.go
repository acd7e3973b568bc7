package transport

import (
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"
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

// laneDial is how long a host that is down holds up its lane.
const laneDial = 3 * time.Second

// sendStream sends messages by one connection.
func (m *Memberlist) sendStream(to *member, msgs [][]byte) error {
	if len(msgs) > 1 || to.node.DMax < directVersion {
		return m.present.Load().list.SendReliable(to.node, frameAll(msgs))
	}
	conn, err := m.transport.DialTimeout(to.addr.String(), laneDial)
	if err != nil {
		return err
	}
	defer conn.Close()
	parts := net.Buffers{binary.BigEndian.AppendUint32([]byte{dataMark}, uint32(len(msgs[0]))), msgs[0]}
	_, err = parts.WriteTo(conn)
	return err
}

// receiveStream takes what follows the mark.
func (m *Memberlist) receiveStream(conn *countedConn) {
	defer conn.Close()
	if err := readStream(conn, m.receive); err != nil && !errors.Is(err, errCrowded) { // which the room counts
		m.counters.fail(errFrame)
	}
}

// streamMemory holds empty slices for messages, of which a transfer brings one every few milliseconds.
var streamMemory = sync.Pool{New: func() any { return new([]byte) }}

// readStream reads a message and lends it to receive. Anybody can have sent it, so memory for all of it is set
// aside only once a sixteenth has come, and counts as if all had.
func readStream(conn *countedConn, receive func(msg []byte)) error {
	var length [4]byte
	if _, err := io.ReadFull(conn, length[:]); err != nil {
		return err
	}
	size := int64(binary.BigEndian.Uint32(length[:]))
	if size > MaxMessage {
		return errTooLarge
	}
	head, err := io.ReadAll(io.LimitReader(conn, size/16))
	if err != nil || int64(len(head)) < size/16 {
		return cmp.Or(err, io.ErrUnexpectedEOF)
	}
	if !conn.take(size - size/16) {
		return errCrowded
	}
	memory := streamMemory.Get().(*[]byte)
	defer streamMemory.Put(memory)
	if int64(cap(*memory)) > inboundCost*size {
		*memory = nil // more than was counted
	}
	*memory = slices.Grow(*memory, int(size))
	msg := (*memory)[:size]
	if _, err := io.ReadFull(conn.boundConn, msg[copy(msg, head):]); err != nil {
		return err
	}
	receive(msg)
	return nil
}
