package sharedlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"rescind"
	"rescind/internal/base/retry"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/storage/durable"
)

// maxInFlight bounds the messages of one commit that wait for an answer.
const maxInFlight = 16

// Commit makes b.Records durable, and then stores that this node's records up to b.Own are durable. It retries until it
// succeeds or ctx ends; meanwhile, Trouble reports the cause. Commit rejects a batch that is too large or contains an
// invalid record.
//
// Commit does not store b.Watermarks or b.Forget. A node without a disk learns the other nodes' positions from the
// stream when it starts.
func (l *Log) Commit(ctx context.Context, b durable.Batch) error {
	if err := b.Validate(); err != nil {
		return err
	}
	ctx, done, ok := l.during(ctx)
	if !ok {
		return durable.ErrClosed
	}
	defer done()
	if len(b.Records) > 0 || b.Own > l.own.Load() {
		if err := l.commit(ctx, b); err != nil {
			return err
		}
	}
	l.counters.commits.Add(1)
	return nil
}

// commit publishes b as one or more messages and retries those that fail. The last message carries this node's
// position, and is sent only after the others are stored.
func (l *Log) commit(ctx context.Context, b durable.Batch) error {
	s := l.stream.Load()
	if s == nil {
		return errors.New("commit before the log was loaded")
	}
	l.counters.batches.Add(1)
	if err := l.persistAll(ctx, s, l.number(l.split(b.Records)), b.Own, l.unlessLost); err != nil {
		return err
	}
	for own := l.own.Load(); own < b.Own && !l.own.CompareAndSwap(own, b.Own); own = l.own.Load() {
	}
	if len(b.Records) == 0 { // no record message carries the new position, so publish it in a mark
		if err := l.persuade(ctx, l.unlessLost, func(ctx context.Context) error {
			_, err := l.mark(ctx, s, l.reader.sending(l.cfg.Steady()))
			return err
		}); err != nil {
			return err
		}
	}
	l.trouble.set(&l.trouble.commit, nil)
	return nil
}

// persistAll publishes each part as one message. The last part carries the position own, and is sent after all others
// are acknowledged. Parts of the same expiry bucket are sent in order.
func (l *Log) persistAll(ctx context.Context, s *stream, parts []part, own uint64, allowed func() error) error {
	if len(parts) == 0 {
		return nil
	}
	if err := l.admitLegacy(ctx, s, parts, allowed); err != nil {
		return err
	}
	last := &parts[len(parts)-1]
	last.at = durable.Position{Epoch: l.identity.Epoch, Seq: own}
	var group errgroup.Group
	group.SetLimit(maxInFlight)
	for rest := parts[:len(parts)-1]; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].bucket == rest[0].bucket {
			n++
		}
		same := rest[:n]
		rest = rest[n:]
		group.Go(func() error {
			for _, p := range same {
				if err := l.persist(ctx, s, p, allowed); err != nil {
					return err
				}
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return l.persist(ctx, s, *last, allowed)
}

// number assigns this node's next message numbers to parts.
func (l *Log) number(parts []part) []part {
	l.writing.Lock()
	defer l.writing.Unlock()
	for i := range parts {
		l.numbers++
		parts[i].number = l.numbers
	}
	return parts
}

// part is the content of one message: some or all of a batch's records for one expiry bucket, or of its counters.
type part struct {
	counters bool
	bucket   uint64 // 0 for counters
	number   uint64
	records  []rescind.Record
	at       durable.Position
}

// recordsPerMessage returns how many records keep a message within the size limit.
func (l *Log) recordsPerMessage() int {
	if payload := l.link.Conn().MaxPayload(); payload > 0 {
		return min(maxRecords, max(1, (int(payload)-4096)/recordfmt.Size))
	}
	return maxRecords
}

// split groups records into messages by expiry bucket, so that each message can be deleted with its bucket. Counters
// get messages of their own. It also keeps each message within the size limit.
func (l *Log) split(records []rescind.Record) (parts []part) {
	most := l.recordsPerMessage()
	var counters []rescind.Record
	sorted := slices.SortedStableFunc(slices.Values(records), func(a, b rescind.Record) int {
		return cmp.Compare(bucketOf(a.ExpiresAt), bucketOf(b.ExpiresAt))
	})
	for _, r := range sorted {
		if isCounter(r) {
			counters = append(counters, r)
			continue
		}
		bucket := bucketOf(r.ExpiresAt)
		if n := len(parts); n == 0 || parts[n-1].bucket != bucket || len(parts[n-1].records) == most {
			parts = append(parts, part{bucket: bucket})
		}
		p := &parts[len(parts)-1]
		p.records = append(p.records, r)
	}
	for records := range slices.Chunk(counters, most) {
		parts = append(parts, part{counters: true, records: records})
	}
	return parts
}

// persist publishes p until the stream has stored it, encrypted with a key that is not retired. Retries normally reuse
// the message ID, so that the stream stores the message only once.
func (l *Log) persist(ctx context.Context, s *stream, p part, allowed func() error) error {
	e := entry{
		origin: l.identity.Origin, at: cmp.Or(p.at, durable.Position{Epoch: l.identity.Epoch}), number: p.number,
		records: p.records,
	}
	m := &nats.Msg{Subject: s.bucketSubject(p.bucket)}
	if p.counters {
		m.Subject = s.prefix + counterUpdates
	}
	key, id := -1, ""
	return l.persuade(ctx, allowed, func(ctx context.Context) error {
		if now := l.sealingKey(); now != key {
			key, id, m.Data = now, newID(), l.cfg.Keys[now].Seal(e.append(nil))
		}
		if err := l.checkCapacity(ctx, s, len(m.Data)); err != nil {
			return err
		}
		age, _ := l.history.state()
		if err := allowed(); err != nil {
			return err // a loss was detected meanwhile; a later loss shows as a change of age
		}
		m.Header = nil // discard the headers that the NATS client added in the last attempt
		seq, err := l.send(ctx, s, m, jetstream.WithMsgID(id))
		if err == nil {
			err = l.checkNotRetired(ctx, s, key, seq)
		}
		switch {
		case errors.Is(err, errIDReused):
			l.counters.duplicates.Add(1)
			id = newID()
			return err
		case errors.Is(err, ErrLost), errors.Is(err, errSuperseded):
			id = newID() // the stream may have lost the message but still remember its ID
			return err
		case err != nil:
			return err
		}
		if now, _ := l.history.state(); now != age {
			id = newID()
			return errSuperseded
		}
		if p.counters { // Marks do not count these messages, because compactions delete them.
			return nil
		}
		l.writing.Lock()
		defer l.writing.Unlock()
		l.written.add(p.bucket, p.number)
		return nil
	})
}

// persuade calls try, with backoff, until it succeeds or ctx ends. It skips an attempt if allowed returns an error.
func (l *Log) persuade(ctx context.Context, allowed func() error, try func(context.Context) error) error {
	start := l.cfg.Steady()
	for pauses := retry.Backoff(retryPause, retryMost); ; {
		err := allowed()
		if err == nil {
			err = try(ctx)
		}
		if err == nil {
			return nil
		}
		l.trouble.report(&l.trouble.commit, err, l.cfg.Steady()-start)
		if !retry.Pause(ctx, pauses.NextBackOff()) {
			return fmt.Errorf("write revocations to the stream %s: %w: %w", l.cfg.Stream, context.Cause(ctx), err)
		}
	}
}

// unlessLost returns an error while the stream is missing acknowledged messages. That blocks new commits.
func (l *Log) unlessLost() error {
	_, lost := l.history.state()
	return lost
}

// bucketOf returns the bucket of the records that expire at t.
func bucketOf(t rescind.Millis) uint64 {
	return uint64(max(t, 0)) / uint64(BucketWidth.Milliseconds())
}
