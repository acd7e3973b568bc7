package sharedlog

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"sync/atomic"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"rescind"
	"rescind/internal/storage/durable"
)

// A node without a disk stores its confirmed clock in the stream. Otherwise a cluster whose nodes all restart more
// often than hourly would never expire a record. The clock travels in a header of the node's marks, which older
// versions ignore. Before it is encrypted, the header's value is
//
//	"clock" | stream 8 | origin 8 | number of the mark 8 | confirmed 8 | trials

// clockHeader names the header.
const clockHeader = "Rescind-Clock"

// clocks holds the clock that this node has read from the stream and the clock that it writes there.
type clocks struct {
	received atomic.Pointer[durable.Clock] // from the last mark that had a clock
	outgoing atomic.Pointer[durable.Clock] // sent with this node's marks; nil: none is sent
}

// Clock returns the expiry clock from the latest mark that carried one, whichever node wrote it. Only ExpiryTime and
// Trials are set. Call Clock after Load.
func (l *Log) Clock() (durable.Clock, error) {
	if c := l.clocks.received.Load(); c != nil {
		return *c, nil
	}
	return durable.Clock{}, nil
}

// KeepClock stores c.ExpiryTime and c.Trials with this node's next marks. After a call with the zero Clock, the
// marks carry no clock. KeepClock does no I/O and never fails.
func (l *Log) KeepClock(c durable.Clock) error {
	if c == (durable.Clock{}) {
		l.clocks.outgoing.Store(nil)
	} else {
		l.clocks.outgoing.Store(&c)
	}
	return nil
}

// clockPrefix ties a clock to one mark, so that the clock means nothing on another message.
func clockPrefix(stream, origin, number uint64) []byte {
	return appendNumbers([]byte("clock"), stream, origin, number)
}

// markHeaders returns the headers of this node's mark number n.
func (l *Log) markHeaders(s *stream, n uint64) nats.Header {
	c := l.clocks.outgoing.Load()
	if c == nil {
		return nil
	}
	plain := append(appendNumbers(clockPrefix(s.id, l.identity.Origin, n), uint64(c.ExpiryTime)), c.Trials...)
	return nats.Header{clockHeader: {base64.RawURLEncoding.EncodeToString(l.cfg.Keys[l.sealingKey()].Seal(plain))}}
}

// takeClock stores the expiry clock from the header of m, the message that carries the mark. It ignores a clock that it
// cannot authenticate. That is safe: a node without a clock merely keeps records for longer.
func (l *Log) takeClock(m jetstream.Msg, of mark) {
	sealed, err := base64.RawURLEncoding.DecodeString(m.Headers().Get(clockHeader))
	if err != nil || len(sealed) == 0 {
		return
	}
	plain, _, err := l.unsealPart(m, sealed)
	rest, fits := bytes.CutPrefix(plain, clockPrefix(of.stream, of.origin, of.number))
	if err != nil || !fits || len(rest) < 8 {
		return
	}
	confirmed := max(0, rescind.Millis(binary.BigEndian.Uint64(rest)))
	l.clocks.received.Store(&durable.Clock{ExpiryTime: confirmed, Trials: string(rest[8:])})
}
