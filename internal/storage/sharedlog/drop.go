package sharedlog

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"rescind"
	"rescind/internal/storage/durable"
)

// dropTimeout bounds one Drop.
const dropTimeout = 20 * time.Second

// Drop deletes the expiry buckets in which every record has expired, both at now and by the NATS server's clock. It
// checks both because the deletion affects all nodes, and a node without peers cannot detect that its own clock is
// ahead. If Drop fails, a later call on any node deletes the rest.
func (l *Log) Drop(ctx context.Context, now rescind.Millis) error {
	ctx, done, ok := l.during(ctx)
	if !ok {
		return durable.ErrClosed
	}
	defer done()
	l.noteExpiry(now)
	s := l.stream.Load()
	if s == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, dropTimeout)
	defer cancel()
	info, err := s.Info(ctx, jetstream.WithSubjectFilter(s.prefix+"r.*"))
	if err != nil {
		return fmt.Errorf("list the buckets of the stream %s: %w", l.cfg.Stream, err)
	}
	if !l.cfg.anyClock {
		now = min(now, rescind.MillisOf(info.TimeStamp))
	}
	for subject := range info.State.Subjects {
		bucket, err := strconv.ParseUint(strings.TrimPrefix(subject, s.prefix+"r."), 10, 63)
		if err != nil || !isExpired(bucket, now) {
			continue // not expired, or not a bucket; messages that other clients put in such subjects are never purged
		}
		if err := s.Purge(ctx, jetstream.WithPurgeSubject(subject)); err != nil {
			return fmt.Errorf("delete expired revocations from the stream %s: %w", l.cfg.Stream, err)
		}
		l.reader.dropped(bucket)
	}
	for _, subject := range l.reader.gone(s, l.identity.Origin) {
		if err := s.Purge(ctx, jetstream.WithPurgeSubject(subject)); err != nil {
			return fmt.Errorf("drop the marks of a node that is gone from the stream %s: %w", l.cfg.Stream, err)
		}
	}
	return l.adjustFormat(ctx, s, info.Config, now)
}

// noteExpiry records that this node drops the records that have expired at now.
func (l *Log) noteExpiry(now rescind.Millis) {
	for at := l.expiredAt.Load(); at < int64(now) && !l.expiredAt.CompareAndSwap(at, int64(now)); {
		at = l.expiredAt.Load()
	}
}

// dropped records that bucket was purged, so that its messages are not reported as lost.
func (r *reader) dropped(bucket uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.seen, bucket)
}

// gone returns the mark subjects of other nodes that have written no mark for markLifetime. It returns each subject
// only once, for the caller to purge.
func (r *reader) gone(s *stream, self uint64) (subjects []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, o := range r.origins {
		if id != self && o.markedAt > 0 && !o.cleared && r.clock > o.markedAt.Add(markLifetime) {
			o.cleared = true
			subjects = append(subjects, s.markSubject(id))
		}
	}
	return subjects
}

// isExpired reports whether all records of bucket have expired at now, including the retention margin.
func isExpired(bucket uint64, now rescind.Millis) bool {
	width := uint64(BucketWidth.Milliseconds())
	margin := rescind.Millis(rescind.RetentionMargin.Milliseconds())
	return now > margin && bucket < uint64(now-margin)/width
}
