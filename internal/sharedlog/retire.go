package sharedlog

import (
	"bytes"
	"context"
	"errors"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// The stream outlives the cluster's keys. What was written under a key before it was retired
// must still be read, and what its thief writes afterwards must not. The order of the stream tells
// the two apart: a node that knows of retired keys writes a notice under the oldest key that is not
// retired, and no message behind that notice is opened with an older one.

// noticeSubject is the end of the subject of notices. They are never dropped.
const noticeSubject = "k"

var errRetired = errors.New("it is encrypted with a key that was retired before it was written")

func (s *stream) notice() []byte { return appendNumbers([]byte("older keys are retired"), s.id) }

// unseal opens the next message of the stream, and returns which of Config.Keys did.
func (l *Log) unseal(m jetstream.Msg) (plain []byte, key int, err error) {
	for key = len(l.cfg.Keys) - 1; key >= 0; key-- {
		if plain, err = l.cfg.Keys[key].Open(m.Data()); err == nil {
			break
		}
	}
	if err == nil && int64(key) < l.reader.retired.Load() {
		return nil, key, errRetired
	}
	return plain, key, err
}

// takeNotice takes a message in the subject of notices.
func (l *Log) takeNotice(s *stream, m jetstream.Msg) {
	switch plain, key, err := l.unseal(m); {
	case err != nil:
		l.skip(m, err)
	case !bytes.Equal(plain, s.notice()):
		l.skip(m, errMoved)
	default:
		l.reader.retired.Store(int64(key))
	}
}

// giveNotice writes the notice unless it has been read. Several do no harm.
func (l *Log) giveNotice(ctx context.Context, s *stream) error {
	if l.reader.retired.Load() >= int64(l.cfg.Retired) {
		return nil
	}
	sealed := l.cfg.Keys[l.cfg.Retired].Seal(s.notice())
	_, err := l.send(ctx, s, &nats.Msg{Subject: s.prefix + noticeSubject, Data: sealed})
	return err
}
