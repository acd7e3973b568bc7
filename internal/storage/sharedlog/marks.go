package sharedlog

import (
	"context"
	"encoding/hex"
	"errors"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"rescind/internal/storage/durable"
)

const (
	// markLifetime is how long the marks of a stopped node stay in the stream. Until they are deleted, joining nodes
	// learn the stopped node's position from them.
	markLifetime = time.Hour

	// marksKept is roughly how many marks each node keeps in the stream. A node purges its older marks itself, because the
	// stream does not allow roll-up headers.
	marksKept = 16
)

// mark publishes this node's mark number n. If the node's previous mark is no longer the last message in its subject,
// either another client has written there or the stream was rolled back. mark returns ErrLost if the previous mark is
// gone.
func (l *Log) mark(ctx context.Context, s *stream, n uint64) (seq uint64, err error) {
	select {
	case l.marking <- struct{}{}: // write one mark at a time, because writing a mark may purge older marks
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
	defer func() { <-l.marking }()

	age, last := l.history.lastMark()
	m := &nats.Msg{Subject: s.markSubject(l.identity.Origin), Header: l.markHeaders(s, n), Data: l.sealMark(s, n)}
	var opts []jetstream.PublishOpt
	if last.seq > 0 {
		opts = append(opts, jetstream.WithExpectLastSequencePerSubject(last.seq))
	}
	seq, err = l.send(ctx, s, m, opts...)
	if wrongLast(err) {
		switch previous, err := l.stateOf(ctx, s, last.seq, m.Subject, last.sealed); {
		case err != nil:
			return 0, err
		case previous != messageIntact:
			l.lose(age, ErrLost)
			return 0, ErrLost
		}
		// The stream has lost nothing, so publish the mark again without the condition.
		seq, err = l.send(ctx, s, &nats.Msg{Subject: m.Subject, Header: l.markHeaders(s, n), Data: m.Data})
	}
	if err != nil {
		return 0, err
	}

	l.history.marked(age, ownMark{seq, m.Data})
	if n%marksKept == 0 {
		l.removeMarks(ctx, s, m.Subject, seq)
	}
	return seq, nil
}

// sealMark returns the encrypted mark number n, with this node's current position and message counts.
func (l *Log) sealMark(s *stream, n uint64) []byte {
	l.writing.Lock()
	m := mark{
		stream: s.id, origin: l.identity.Origin, at: durable.Position{Epoch: l.identity.Epoch, Seq: l.own.Load()},
		number: n,
	}
	l.written.forget(l.reader.expiredBuckets())
	m.written = l.written.tallies()
	l.writing.Unlock()
	return l.cfg.Keys[l.sealingKey()].Seal(m.append(nil))
}

// removeMarks purges the marks in subject that precede sequence number seq. It only logs a failure: a later call
// removes the same marks, and Drop reports a missing purge permission.
func (l *Log) removeMarks(ctx context.Context, s *stream, subject string, seq uint64) {
	ctx, cancel := l.attempt(ctx, "STREAM.PURGE")
	defer cancel()
	if err := s.Purge(ctx, jetstream.WithPurgeSubject(subject), jetstream.WithPurgeSequence(seq)); err != nil {
		l.log.Debug("could not remove earlier marks from the stream of revocations", "error", l.cause(ctx, err))
	}
}

// writeMarks publishes a mark every Config.MarkEvery until ctx ends. So even an idle node notices within a few seconds
// that the stream is not writable.
func (l *Log) writeMarks(ctx context.Context) {
	ticker := time.NewTicker(l.cfg.MarkEvery)
	defer ticker.Stop()
	lastSuccess := l.cfg.Steady()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		s, now := l.stream.Load(), l.cfg.Steady()
		_, err := l.mark(ctx, s, l.reader.sending(now))
		if err == nil {
			err = l.giveNotice(ctx, s)
		}
		if err == nil {
			lastSuccess = now
			l.trouble.set(&l.trouble.rest, nil)
			continue
		}
		if errors.Is(err, jetstream.ErrNoStreamResponse) && l.replaced(ctx, s) {
			err = ErrReplaced
		}
		if ctx.Err() == nil {
			l.trouble.report(&l.trouble.rest, err, l.cfg.Steady()-lastSuccess)
		}
	}
}

// replaced reports whether the stream s has been deleted or recreated.
func (l *Log) replaced(ctx context.Context, s *stream) bool {
	ctx, cancel := l.attempt(ctx, "STREAM.INFO")
	defer cancel()
	found, err := l.js.API().Stream(ctx, l.cfg.Stream)
	if err != nil {
		return errors.Is(err, jetstream.ErrStreamNotFound)
	}
	current, err := l.check(found)
	return err != nil || current.prefix != s.prefix
}

// parseStreamID parses the stream ID, which appears in the stream's subjects as 16 hexadecimal digits.
func parseStreamID(text string) (id uint64, ok bool) {
	b, err := hex.DecodeString(text)
	if err != nil || len(b) != 8 {
		return 0, false
	}
	for _, x := range b {
		id = id<<8 | uint64(x)
	}
	return id, true
}
