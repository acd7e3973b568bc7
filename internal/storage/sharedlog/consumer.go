package sharedlog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"rescind/internal/network/natsconn"
)

// A node reads through one ephemeral pull consumer at a time, and deletes it when it stops reading. It does not use
// the ordered consumer of nats.go, which leaves its consumers on the server, retries refusals without reporting them,
// and asks for batches without regard to the server's max_request_batch.

const (
	// maxBatch and maxFetched bound the messages and the bytes that have been fetched but not read.
	maxBatch   = 1024
	maxFetched = 8 << 20

	// inactiveThreshold is how long the server keeps an unused consumer. It matters if a node was killed or may not
	// delete consumers. A node that was merely slow for that long creates another consumer.
	inactiveThreshold = 5 * time.Second

	// A consumer is replaced after two missed heartbeats, which is how a node notices that the consumer's server has
	// died. slowHeartbeat is for links on which a single message takes that long.
	heartbeat     = 500 * time.Millisecond
	slowHeartbeat = silence / 2

	// silence is how long a consumer may deliver no message before it is replaced. Nodes write marks more often than this,
	// so such a gap means that the consumer's server lags behind the leader or that all writes fail.
	silence = 5 * time.Second

	// deleteWait bounds the wait for the answer to a deletion. The answer comes from the consumer's server, which may
	// be dead, and the deletion takes effect without it.
	deleteWait = 250 * time.Millisecond

	maxUndeleted = 8
)

// consumers is what a node remembers from one consumer to the next. Only the reading goroutine uses it, except for
// the field trouble.
type consumers struct {
	created   uint64   // numbers the consumers' names
	undeleted []string // the latest consumers whose deletion was not confirmed
	slow      bool     // the last consumer missed its heartbeats before it delivered a message

	failing      bool          // no message has been read since a failure
	failingSince time.Duration // the time of the first failure, read from Config.Steady
	trouble      atomic.Pointer[error]
}

// consumer delivers the stream's messages in order and without gaps, or fails.
type consumer struct {
	log       *Log
	ctx       context.Context // ends when the server denies a pull request
	cancel    context.CancelFunc
	name      string
	messages  jetstream.MessagesContext
	delivered uint64
}

// consume creates a consumer that starts at the first unread message. The caller must stop it.
func (l *Log) consume(ctx context.Context, s *stream) (*consumer, error) {
	created, err := l.createConsumer(ctx, s, 1)
	if natsconn.Code(err) == natsconn.CodeNoTier && s.replicas > 1 {
		created, err = l.createConsumer(ctx, s, s.replicas) // the account permits only the stream's replica count
	}
	if natsconn.Code(err) == natsconn.CodeConsumers {
		// A consumer on a dead server does not expire, and counts towards the limit until it is deleted.
		for _, name := range slices.Clone(l.consumers.undeleted) {
			l.deleteConsumer(ctx, name)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("create a consumer: %w", err)
	}
	info := created.CachedInfo()
	batch, beat := maxBatch, heartbeat
	if limit := info.Config.MaxRequestBatch; limit > 0 { // the server has filled in its max_request_batch
		batch = min(batch, limit)
	}
	if l.consumers.slow {
		beat = slowHeartbeat
	}
	c := &consumer{log: l, name: info.Name}
	c.ctx, c.cancel = l.link.Watch(ctx, "CONSUMER.MSG.NEXT")
	c.messages, err = created.Messages(
		jetstream.PullMaxMessagesWithBytesLimit(batch, maxFetched), jetstream.PullHeartbeat(beat))
	if err != nil {
		c.cancel()
		l.deleteConsumer(ctx, c.name)
		return nil, fmt.Errorf("subscribe to a consumer: %w", l.cause(ctx, err))
	}
	context.AfterFunc(c.ctx, c.messages.Stop)
	return c, nil
}

func (l *Log) createConsumer(ctx context.Context, s *stream, replicas int) (jetstream.Consumer, error) {
	l.consumers.created++
	name := fmt.Sprintf("rescind-%016x-%d", l.identity.Origin, l.consumers.created)
	attempt, cancel := l.attempt(ctx, "CONSUMER.CREATE")
	defer cancel()
	created, err := l.js.API().CreateConsumer(attempt, l.cfg.Stream, jetstream.ConsumerConfig{
		Name:              name,
		FilterSubject:     s.prefix + ">", // a recreated stream of the same name has none of these subjects
		DeliverPolicy:     jetstream.DeliverByStartSequencePolicy,
		OptStartSeq:       l.reader.next,
		AckPolicy:         jetstream.AckNonePolicy,
		InactiveThreshold: s.inactiveThreshold,
		Replicas:          replicas,
		MemoryStorage:     true,
	})
	if err = l.cause(attempt, err); err != nil && attempt.Err() != nil && !errors.Is(err, ErrDenied) {
		l.deleteConsumer(ctx, name) // the server may have created it without answering in time
	}
	return created, err
}

// deleteConsumer deletes a consumer, even if ctx has ended. If that fails, inactiveThreshold applies.
func (l *Log) deleteConsumer(ctx context.Context, name string) {
	ctx, cancel := l.link.Attempt(context.WithoutCancel(ctx), deleteWait, "CONSUMER.DELETE")
	defer cancel()
	c := &l.consumers
	c.undeleted = slices.DeleteFunc(c.undeleted, func(other string) bool { return other == name })
	err := l.cause(ctx, l.js.API().DeleteConsumer(ctx, l.cfg.Stream, name))
	if err == nil || errors.Is(err, jetstream.ErrConsumerNotFound) {
		return
	}
	l.log.Debug("could not delete a consumer of the stream of revocations", "consumer", name, "error", err)
	if !errors.Is(err, ErrDenied) {
		c.undeleted = append(c.undeleted[max(len(c.undeleted)+1-maxUndeleted, 0):], name)
	}
}

// next returns the next message. After an error, the consumer must be stopped.
func (c *consumer) next() (jetstream.Msg, *jetstream.MsgMetadata, error) {
	m, err := c.messages.Next(jetstream.NextMaxWait(silence))
	if err != nil {
		c.log.consumers.slow = c.delivered == 0 && errors.Is(err, jetstream.ErrNoHeartbeat)
		return nil, nil, fmt.Errorf("wait for a message: %w", c.log.cause(c.ctx, err))
	}
	meta, err := m.Metadata()
	if err != nil {
		return nil, nil, fmt.Errorf("received a message that is not from JetStream: %w", err)
	}
	if c.delivered++; meta.Sequence.Consumer != c.delivered {
		return nil, nil, fmt.Errorf("received delivery %d instead of %d", meta.Sequence.Consumer, c.delivered)
	}
	return m, meta, nil
}

func (c *consumer) stop() {
	c.messages.Stop()
	c.cancel()
	c.log.deleteConsumer(c.ctx, c.name)
}

// ReadTrouble returns why this node cannot read the stream, or nil. Commits do not depend on reading, so Trouble
// may be nil meanwhile.
func (l *Log) ReadTrouble() error {
	if err := l.consumers.trouble.Load(); err != nil {
		return *err
	}
	return nil
}

// readFailed makes err visible through ReadTrouble and the log if err needs an operator, or if reads have failed for
// longer than a leader election takes.
func (l *Log) readFailed(err error) {
	if _, own := l.history.lastMark(); errors.Is(err, nats.ErrTimeout) && own.seq < l.reader.next {
		l.readSucceeded() // the consumer sends heartbeats, and no message is known to be missing
		return
	}
	c, now := &l.consumers, l.cfg.Steady()
	if !c.failing {
		c.failing, c.failingSince = true, now
	}
	if !needsOperator(err) && now-c.failingSince < patience {
		return
	}
	if c.trouble.Swap(&err) == nil {
		l.log.Warn("cannot read the stream of revocations; the node keeps trying", "error", err)
	}
}

func (l *Log) readSucceeded() {
	if c := &l.consumers; c.failing {
		c.failing = false
		if c.trouble.Swap(nil) != nil {
			l.log.Info("the node can read the stream of revocations again")
		}
	}
}
