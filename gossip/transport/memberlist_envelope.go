package transport

import (
	"encoding/binary"
	"errors"
	"net"
)

// Memberlist 0.7.0 wraps its ciphertext in an envelope:
//
//	packet              label | version 1 | nonce 12 | ciphertext
//	stream              label | encryptedStream 1 | length 4, big-endian | version 1 | nonce 12 | ciphertext
//	answer to a stream  the same, without the label
//
// The version byte is not authenticated. With version 0, memberlist treats the last plaintext byte as the length of the
// padding, and panics if the plaintext is shorter. An attacker could thus crash any member by changing the version of
// one recorded message. Such a message is easy to get, because members send an encrypted error message to anyone who
// connects. Members never use version 0, so this file drops such messages before memberlist sees them.
const (
	encryptedStream = 10
	paddedVersion   = 0
	streamEnvelope  = 1 + 4 + 1   // the length of a stream's envelope, including the version
	emptyEncrypted  = 1 + 12 + 16 // the length of an encrypted stream without content, which makes memberlist panic
)

var errEnvelope = errors.New("a memberlist message is empty, not encrypted, or was altered in transit")

// envelopes filters out incoming messages whose encryption header (envelope) would crash memberlist. The zero value
// admits everything, and is used by a member without a key.
type envelopes struct {
	// label is the length in bytes of the cluster label that starts memberlist's messages, including the label's
	// header. The envelope starts at this fixed offset. A message with a different label needs no check, because
	// memberlist does not decrypt it.
	label    int
	counters *counters
}

func newEnvelopes(cluster string, c *counters) envelopes { return envelopes{2 + len(cluster), c} }

// admitsPacket reports whether p is safe to pass to memberlist.
func (e envelopes) admitsPacket(p []byte) bool {
	if e.label == 0 || len(p) <= e.label || p[e.label] != paddedVersion {
		return true
	}
	e.counters.fail(errEnvelope)
	return false
}

// accepted wraps an incoming connection in the filter, and dialled wraps an outgoing one. The response on an outgoing
// connection has no cluster label to skip.
func (e envelopes) accepted(conn net.Conn) net.Conn { return e.guard(conn, e.label) }
func (e envelopes) dialled(conn net.Conn) net.Conn  { return e.guard(conn, 0) }

func (e envelopes) guard(conn net.Conn, label int) net.Conn {
	if e.label == 0 {
		return conn
	}
	return &envelopeConn{Conn: conn, counters: e.counters, head: make([]byte, 0, label+streamEnvelope)}
}

// envelopeConn checks the header (envelope) of the memberlist message on a connection. If the header would crash
// memberlist, the read fails before memberlist has received all of it. Only the first header needs checking, because
// memberlist reads one message from each connection.
type envelopeConn struct {
	net.Conn
	counters *counters
	head     []byte // the first bytes read; when full, the buffer ends with the envelope
	refused  bool
}

// Read is not safe for concurrent use.
func (c *envelopeConn) Read(p []byte) (int, error) {
	if c.refused {
		return 0, errEnvelope
	}
	n, err := c.Conn.Read(p)
	if missing := cap(c.head) - len(c.head); missing > 0 {
		c.head = append(c.head, p[:min(n, missing)]...)
		if c.refused = n >= missing && !isSafeEnvelope(c.head[len(c.head)-streamEnvelope:]); c.refused {
			c.counters.fail(errEnvelope)
			return 0, errEnvelope
		}
	}
	return n, err
}

// isSafeEnvelope reports whether a stream's envelope is safe for memberlist. An unencrypted stream is safe, because
// memberlist rejects it.
func isSafeEnvelope(e []byte) bool {
	return e[0] != encryptedStream || binary.BigEndian.Uint32(e[1:]) != emptyEncrypted && e[5] != paddedVersion
}
