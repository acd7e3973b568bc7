package sharedlog

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"rescind"
	"rescind/internal/base/retry"
	"rescind/internal/protocol/recordfmt"
)

// A rescind.Counter is written again at every refresh of a session. In an expiry bucket, all those values would stay
// until the session ends. Counters therefore have subjects of their own, which any node may compact:
//
//  1. The node notes the last message that it has read. Its set holds everything up to that message.
//  2. It writes a copy of all counters in its set.
//  3. It waits for purgeDelay, and purges the counters up to the noted message.
//
// Several nodes may do so at once, because each purges only what its own copy includes. A reader that lags may miss
// purged messages, and then finds their content in the copy, which is further on in the stream. The delay tells the
// reader when it has missed nothing: if it reads its own mark within purgeDelay of sending it, then the copy of every
// purge so far precedes that mark.

// The subjects of counters, after the stream's prefix.
const (
	counterUpdates = "c.update"
	counterCopies  = "c.copy"
	allCounters    = "c.*"
)

const (
	// defaultPurgeDelay is part of the protocol. It must be the same on all nodes, and far above a round trip.
	defaultPurgeDelay = 10 * time.Second

	// minGarbage is the size of the updates, in bytes, below which a compaction is not worth its requests.
	minGarbage = 64 << 10
)

// counterLog is what the reader has seen in the subjects of counters. reader.mu guards it.
type counterLog struct {
	last   uint64         // the sequence number of the latest message, or 0
	expiry rescind.Millis // the latest expiry of any counter

	// The latest copy has the given number among the messages of its origin. copied is its size in bytes, and updated
	// is the size of the updates that have followed it.
	origin, number  uint64
	copied, updated int
}

// sizeOf returns an upper bound for the bytes that a message of records takes in the stream.
func sizeOf(records []rescind.Record) int {
	return messageOverhead + entryHeader + len(records)*recordfmt.Size
}

func isCounter(r rescind.Record) bool {
	_, ok := r.Counter()
	return ok
}

// takeCounters processes a message in a subject of counters.
func (l *Log) takeCounters(m jetstream.Msg, isCopy bool, seq uint64, handle func(uint64, entry) bool) (more bool) {
	e, err := l.entryIn(m)
	if err == nil && slices.ContainsFunc(e.records, func(r rescind.Record) bool { return !isCounter(r) }) {
		err = errMoved
	}
	if err != nil {
		l.skip(m, err)
		return handle(seq, entry{})
	}
	more = handle(seq, e)
	l.reader.tookCounters(e, isCopy, seq, l.identity.Origin)
	return more
}

// tookCounters is takeEntry for a message of counters.
func (r *reader) tookCounters(e entry, isCopy bool, seq, self uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.advanceLocked(e, self)
	c := &r.counters
	c.last = seq
	for _, record := range e.records {
		c.expiry = max(c.expiry, record.ExpiresAt)
	}
	switch {
	case !isCopy:
		c.updated += sizeOf(e.records)
	case e.origin == c.origin && e.number == c.number:
		c.copied += sizeOf(e.records)
	default:
		c.origin, c.number, c.copied, c.updated = e.origin, e.number, sizeOf(e.records), 0
	}
}

// compactionDue returns the sequence number up to which the counters should be compacted at now, or 0. Waiting until
// the updates outweigh the last copy keeps the cost of the copies proportional to the updates.
func (r *reader) compactionDue(now rescind.Millis) (upTo uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.counters
	allExpired := rescind.Record{ExpiresAt: c.expiry}.IsPastRetention(now)
	if r.recovering || c.updated <= max(minGarbage, c.copied) && !allExpired {
		return 0
	}
	return c.last
}

// purgedAllCounters notes that the counters up to the sequence number upTo were purged without a copy.
func (r *reader) purgedAllCounters(upTo uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.counters.last == upTo {
		r.counters = counterLog{}
	}
}

// compactCounters compacts the counters whenever that is due, until ctx ends. holding yields this node's records. The
// pauses are random, so that usually one node starts and its copy makes the others wait.
func (l *Log) compactCounters(ctx context.Context, holding iter.Seq[rescind.Record]) {
	for retry.Pause(ctx, retry.Jitter(l.cfg.purgeDelay/5)) {
		if err := l.compactOnce(ctx, l.stream.Load(), holding); err != nil && ctx.Err() == nil {
			l.log.Warn("could not compact the refreshes of sessions in the stream of revocations; the node will retry",
				"error", err)
			retry.Pause(ctx, 6*l.cfg.purgeDelay)
		}
	}
}

// compactOnce compacts the counters if that is due.
func (l *Log) compactOnce(ctx context.Context, s *stream, holding iter.Seq[rescind.Record]) error {
	age, lost := l.history.state()
	ownTime, serverTime := rescind.Millis(l.expiredAt.Load()), l.reader.now()
	now := min(ownTime, serverTime) // As in Drop, a counter has expired only if both clocks say so.
	upTo := l.reader.compactionDue(now)
	// A node whose clock is ahead of the servers' may have dropped counters that have not expired.
	if upTo == 0 || lost != nil || ownTime > serverTime.Add(serverSkew) {
		return nil
	}
	var counters []rescind.Record
	for r := range holding {
		if isCounter(r) && !r.IsPastRetention(now) {
			counters = append(counters, r)
		}
	}
	last, seq, err := l.writeCopy(ctx, s, counters)
	if err != nil {
		return err
	}
	if !retry.Pause(ctx, l.cfg.purgeDelay) {
		return context.Cause(ctx)
	}
	if last != nil {
		switch state, err := l.stateOf(ctx, s, seq, last.Subject, last.Data); {
		case err != nil:
			return err
		case state != messageIntact: // A later compaction has purged the copy, or the stream has lost it.
			return nil
		}
	}
	if current, _ := l.history.state(); current != age {
		return nil
	}
	ctx, cancel := l.attempt(ctx, "STREAM.PURGE")
	defer cancel()
	err = s.Purge(ctx, jetstream.WithPurgeSubject(s.prefix+allCounters), jetstream.WithPurgeSequence(upTo+1))
	if err != nil {
		return fmt.Errorf("purge the earlier values: %w", l.cause(ctx, err))
	}
	if last == nil {
		l.reader.purgedAllCounters(upTo)
	}
	return nil
}

// writeCopy writes counters to the stream, and returns the last message with its sequence number. The message is nil if
// there are no counters. The copy may use half of the space that is reserved for marks, because a stream that is full
// of updates could otherwise never be compacted.
func (l *Log) writeCopy(
	ctx context.Context, s *stream, counters []rescind.Record,
) (last *nats.Msg, seq uint64, err error) {
	if len(counters) == 0 {
		return nil, 0, nil
	}
	parts, bytes := slices.Chunk(counters, l.recordsPerMessage()), 0
	for records := range parts {
		bytes += sizeOf(records)
	}
	if _, err := l.look(ctx, s); err != nil {
		return nil, 0, err
	}
	if used, limit := l.size.get(); limit > 0 && used+uint64(bytes)+reserveOf(limit)/2 > limit {
		return nil, 0, fmt.Errorf("%w (a copy of the sessions' records needs %d bytes)", ErrFull, bytes)
	}
	e := entry{origin: l.identity.Origin, number: l.number(make([]part, 1))[0].number}
	e.at.Epoch = l.identity.Epoch
	for e.records = range parts {
		key := l.sealingKey()
		last = &nats.Msg{Subject: s.prefix + counterCopies, Data: l.cfg.Keys[key].Seal(e.append(nil))}
		if seq, err = l.send(ctx, s, last); err == nil {
			err = l.checkNotRetired(ctx, s, key, seq)
		}
		if err != nil {
			return nil, 0, fmt.Errorf("write a copy: %w", err)
		}
	}
	return last, seq, nil
}

// checkCounters returns ErrLost if the latest message of counters that this node has read is gone, and no later one
// exists. A compaction always leaves a later one, unless all counters have expired.
func (l *Log) checkCounters(ctx context.Context, s *stream) error {
	l.reader.mu.Lock()
	seen := l.reader.counters
	expiring := rescind.Record{ExpiresAt: seen.expiry}.IsPastRetention(l.reader.clock.Add(2 * serverSkew))
	l.reader.mu.Unlock()
	if seen.last == 0 || expiring {
		return nil
	}
	ctx, cancel := l.attempt(ctx, "STREAM.MSG.GET")
	defer cancel()
	last, err := s.GetLastMsgForSubject(ctx, s.prefix+allCounters)
	switch {
	case errors.Is(err, jetstream.ErrMsgNotFound), err == nil && last.Sequence < seen.last:
		return fmt.Errorf("%w (the latest refreshes of sessions)", ErrLost)
	case err != nil:
		return fmt.Errorf("ask for the latest refresh of a session: %w", l.cause(ctx, err))
	}
	return nil
}
