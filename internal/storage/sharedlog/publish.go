package sharedlog

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// errIDReused means that the stream reported a duplicate message ID, but does not hold the message that this node sent.
var errIDReused = errors.New("another client wrote to the stream of revocations with one of this node's message IDs")

// newID returns an unguessable message ID. Once the message is published, any subscriber can see the ID and reuse it
// for junk; send guards against that.
func newID() string {
	var b [16]byte
	rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

// send publishes m and returns its sequence number once the stream has stored it. The server detects duplicates by
// message ID alone. So if it reports a duplicate, send checks that the stored message equals m.
func (l *Log) send(ctx context.Context, s *stream, m *nats.Msg, opts ...jetstream.PublishOpt) (seq uint64, err error) {
	a := l.history.begin()
	start := time.Now()
	ack, err := l.publish(ctx, m, opts...)
	if err != nil {
		return 0, err
	}
	if ack.Duplicate {
		switch state, err := l.stateOf(ctx, s, ack.Sequence, m.Subject, m.Data); {
		case err != nil:
			return 0, err
		case state == messageMissing:
			return 0, fmt.Errorf("%w: message %d is gone", errIDReused, ack.Sequence)
		case state == messageDiffers:
			return 0, errIDReused
		}
		return ack.Sequence, nil
	}
	if err := l.history.took(a, ack.Sequence); err != nil {
		if errors.Is(err, ErrLost) {
			l.lose(a.age, err)
		}
		return 0, err
	}
	l.published.Observe(time.Since(start))
	return ack.Sequence, nil
}

func (l *Log) publish(ctx context.Context, m *nats.Msg, opts ...jetstream.PublishOpt) (*jetstream.PubAck, error) {
	ctx, cancel := l.attempt(ctx, m.Subject)
	defer cancel()
	ack, err := l.js.API().PublishMsg(ctx, m, append(opts, jetstream.WithExpectStream(l.cfg.Stream))...)
	if err = l.cause(ctx, err); errors.Is(err, ErrQuota) {
		err = fmt.Errorf("%w: %w", ErrFull, err) // on a publish, an exceeded quota means that no space is left
	}
	return ack, err
}

// messageState says what the stream holds at the sequence number where a message is expected.
type messageState uint8

const (
	messageUnknown messageState = iota // the request failed
	messageIntact                      // the expected message
	messageMissing                     // no message
	messageDiffers                     // another message
)

// stateOf compares the stream's message seq with the expected subject and data.
func (l *Log) stateOf(ctx context.Context, s *stream, seq uint64, subject string, data []byte) (messageState, error) {
	ctx, cancel := l.attempt(ctx, "STREAM.MSG.GET")
	defer cancel()
	found, err := s.GetMsg(ctx, seq)
	switch {
	case errors.Is(err, jetstream.ErrMsgNotFound):
		return messageMissing, nil
	case err != nil:
		return messageUnknown, fmt.Errorf("ask for message %d: %w", seq, l.cause(ctx, err))
	case found.Subject != subject || !bytes.Equal(found.Data, data):
		return messageDiffers, nil
	}
	return messageIntact, nil
}

// wrongLast reports whether the stream refused a conditional publish because the subject's last sequence number was not
// the expected one.
func wrongLast(err error) bool {
	var api *jetstream.APIError
	return errors.As(err, &api) && (api.ErrorCode == jetstream.JSErrCodeStreamWrongLastSequence ||
		api.ErrorCode == jetstream.JSErrCodeStreamWrongLastSequenceConstant)
}
