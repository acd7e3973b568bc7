package transport

import (
	"encoding/binary"
	"errors"
	"net"
)

// Memberlist 0.7.0 puts an envelope around what it encrypts:
//
//	packet            label | version 1 | nonce 12 | ciphertext
//	stream            label | encryptedStream 1 | length 4, big-endian | version 1 | nonce 12 | ciphertext
//	answer to a stream        the same, without the label
//
// The version is not authenticated, and with version 0 memberlist takes the last byte of the content for the
// length of a padding, and panics if there is less. So whoever has one message of a member can end any member,
// and a member hands one to whoever connects: its complaint. We never speak version 0, and keep it from memberlist.
const (
	encryptedStream = 10
	paddedVersion   = 0
	streamEnvelope  = 1 + 4 + 1   // bytes up to and with the version
	emptyEncrypted  = 1 + 12 + 16 // the length of a stream without content, at which memberlist panics as well
)

var errEnvelope = errors.New("a memberlist message is empty, not encrypted, or was altered in transit")

// envelopes looks at what comes for memberlist. The zero value, of a member without a key, admits everything.
type envelopes struct {
	label    int // bytes of the label with its header; memberlist decrypts nothing that has another
	counters *counters
}

func newEnvelopes(cluster string, c *counters) envelopes { return envelopes{2 + len(cluster), c} }

// admitsPacket reports whether memberlist may see p.
func (e envelopes) admitsPacket(p []byte) bool {
	if e.label == 0 || len(p) <= e.label || p[e.label] != paddedVersion {
		return true
	}
	e.counters.fail(errEnvelope)
	return false
}

// accepted guards a connection that another has made, and dialled one that this member has made.
func (e envelopes) accepted(conn net.Conn) net.Conn { return e.guard(conn, e.label) }
func (e envelopes) dialled(conn net.Conn) net.Conn  { return e.guard(conn, 0) }

func (e envelopes) guard(conn net.Conn, label int) net.Conn {
	if e.label == 0 {
		return conn
	}
	return &envelopeConn{Conn: conn, counters: e.counters, head: make([]byte, 0, label+streamEnvelope)}
}

// envelopeConn fails before it has yielded a whole envelope that is refused. Memberlist reads one
// message from a connection.
type envelopeConn struct {
	net.Conn
	counters *counters
	head     []byte // what has come; when it is full, it ends with the envelope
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
		if c.refused = n >= missing && !soundEnvelope(c.head[len(c.head)-streamEnvelope:]); c.refused {
			c.counters.fail(errEnvelope)
			return 0, errEnvelope
		}
	}
	return n, err
}

// soundEnvelope is also true of a stream that is not encrypted, which memberlist refuses itself.
func soundEnvelope(e []byte) bool {
	return e[0] != encryptedStream || binary.BigEndian.Uint32(e[1:]) != emptyEncrypted && e[5] != paddedVersion
}
