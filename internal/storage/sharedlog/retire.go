package sharedlog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"rescind/internal/base/retry"
)

// The stream outlives the cluster's keys. Messages written before a key was retired must stay readable, but messages
// that a thief writes with the key afterwards must be rejected. The stream's order separates the two. A node that knows
// of retired keys publishes a notice, encrypted with the oldest key that is not retired. Readers reject every later
// message that uses an older key.

// noticeSubject is the last token of the subject for key retirement notices. Nodes never delete these notices.
const noticeSubject = "k"

var errRetired = errors.New("it is encrypted with a key that was retired before it was written")

func (s *stream) notice() []byte { return appendNumbers([]byte("older keys are retired"), s.id) }

// retirement holds what this node has learned from key retirement notices.
type retirement struct {
	// last is the latest retirement notice that the reader has read, or nil.
	last atomic.Pointer[readNotice]

	// since holds, for each retired key, the time at which the server received the first notice that retired it. It
	// survives a reset of the reader, because the stream may have lost the notice. It uses times because a rolled-back
	// stream reuses sequence numbers. Only the reader accesses it.
	since []time.Time
	keys  atomic.Int64 // len(since), for writers
}

type readNotice struct {
	key    int // the index in Config.Keys of the key that encrypted the notice
	seq    uint64
	sealed []byte
}

// refuses reports whether key was retired when m, the reader's next message, was written.
func (r *retirement) refuses(key int, m jetstream.Msg) bool {
	if key >= len(r.since) {
		return false
	}
	if last := r.last.Load(); last != nil && key < last.key {
		return true
	}
	return stampOf(m).After(r.since[key])
}

func stampOf(m jetstream.Msg) time.Time {
	meta, _ := m.Metadata() // cannot fail: consumer.next rejects messages without metadata
	return meta.Timestamp
}

// sealingKey returns the index in Config.Keys of the key that encrypts new messages. That is Config.Current, or the
// oldest unretired key if another node has retired the current one.
func (l *Log) sealingKey() int { return max(l.cfg.Current, int(l.reader.retired.keys.Load())) }

// unseal decrypts m, the reader's next message, and returns the index in Config.Keys of the key that it used.
func (l *Log) unseal(m jetstream.Msg) (plain []byte, key int, err error) {
	return l.unsealPart(m, m.Data())
}

// unsealPart is unseal for any encrypted part of m.
func (l *Log) unsealPart(m jetstream.Msg, sealed []byte) (plain []byte, key int, err error) {
	for key = len(l.cfg.Keys) - 1; key >= 0; key-- {
		if plain, err = l.cfg.Keys[key].Open(sealed); err == nil {
			break
		}
	}
	if err == nil && l.reader.retired.refuses(key, m) {
		return nil, key, errRetired
	}
	return plain, key, err
}

// takeNotice processes a key retirement notice. It skips a message that is not a valid notice.
func (l *Log) takeNotice(s *stream, m jetstream.Msg, seq uint64) {
	plain, key, err := l.unseal(m)
	if err == nil && !bytes.Equal(plain, s.notice()) {
		err = errMoved
	}
	if err != nil {
		l.skip(m, err)
		return
	}
	if key > l.sealingKey() {
		l.log.Error("another node has retired the cluster key that this node uses; this node now writes to the stream " +
			"of revocations with the new key. Restart it with the latest cluster.key")
	}
	r := &l.reader.retired
	for len(r.since) < key {
		r.since = append(r.since, stampOf(m))
	}
	r.last.Store(&readNotice{key, seq, m.Data()})
	r.keys.Store(int64(len(r.since)))
}

// checkNotRetired returns errRetired if key, with which this node encrypted message seq, has been retired, because
// other nodes may then skip the message. The check costs a request, but only while the node has a newer key that it
// does not use yet.
func (l *Log) checkNotRetired(ctx context.Context, s *stream, key int, seq uint64) error {
	if key == len(l.cfg.Keys)-1 {
		return nil
	}
	if _, lost := l.history.state(); lost != nil {
		return nil // the reader is writing back lost records, and will reread the stream to check them
	}
	ctx, cancel := l.attempt(ctx, "STREAM.MSG.GET")
	defer cancel()
	last, err := s.GetLastMsgForSubject(ctx, s.prefix+noticeSubject)
	if err != nil && !errors.Is(err, jetstream.ErrMsgNotFound) {
		return fmt.Errorf("ask for notices of retired keys: %w", l.cause(ctx, err))
	}
	// The last message in the notice subject may be junk that hides a real notice. So wait until the reader has processed
	// that message or message seq.
	for err == nil && l.reader.taken.Load() < min(seq, last.Sequence) {
		if !retry.Pause(ctx, retryPause) {
			return fmt.Errorf("read the notices of retired keys: %w", context.Cause(ctx))
		}
	}
	if key < l.sealingKey() {
		return errRetired
	}
	return nil
}

// giveNotice publishes a key retirement notice if keys are retired and this node has not read a notice for them.
// Duplicate notices are harmless.
func (l *Log) giveNotice(ctx context.Context, s *stream) error {
	key := max(l.cfg.Retired, int(l.reader.retired.keys.Load()))
	if last := l.reader.retired.last.Load(); key == 0 || last != nil && last.key >= key {
		return nil
	}
	return l.writeNotice(ctx, s, key)
}

// keepNotice republishes the latest key retirement notice if it is missing from the stream.
func (l *Log) keepNotice(ctx context.Context, s *stream) error {
	last := l.reader.retired.last.Load()
	if last == nil {
		return nil
	}
	state, err := l.stateOf(ctx, s, last.seq, s.prefix+noticeSubject, last.sealed)
	if err != nil || state == messageIntact {
		return err
	}
	l.log.Error("the notice of retired keys is missing from the stream of revocations and is being rewritten; nodes "+
		"that start will accept messages written with those keys until now", "stream", l.cfg.Stream)
	return l.writeNotice(ctx, s, last.key)
}

func (l *Log) writeNotice(ctx context.Context, s *stream, key int) error {
	_, err := l.send(ctx, s, &nats.Msg{Subject: s.prefix + noticeSubject, Data: l.cfg.Keys[key].Seal(s.notice())})
	return err
}
