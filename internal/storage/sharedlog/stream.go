package sharedlog

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"rescind/internal/natsconn"
	"rescind/internal/storage/diskstore"
)

// stream is an opened stream. Its subjects are
//
//	rescind.CLUSTER.log.ID.r.BUCKET   records that expire in that bucket
//	rescind.CLUSTER.log.ID.m.ORIGIN   the latest marks of a node
//	rescind.CLUSTER.log.ID.w          who writes back what the stream has lost
//	rescind.CLUSTER.log.ID.k          notices that keys are retired
//
// where ID is random. A node that knows an ID can't write into another stream of
// the same name.
type stream struct {
	jetstream.Stream
	prefix string // of the subjects, up to the dot before r, m and w
	id     uint64
	rollup atomic.Bool // it still allows roll-up headers, see Log.forbidRollup

	replicas          int           // as of when the stream was opened
	inactiveThreshold time.Duration // for consumers; the stream may demand a shorter one than ours
}

// StreamID returns the random ID of the stream, which outlasts all nodes. It is 0 until Load has opened the stream.
func (l *Log) StreamID() uint64 {
	if s := l.stream.Load(); s != nil {
		return s.id
	}
	return 0
}

// keyCheckName is where the stream's metadata hold Config.KeyCheck.
const keyCheckName = "rescind-key-check"

// attemptTimeout bounds one request.
const attemptTimeout = 2 * time.Second

// retryPause and retryMost are the pauses between attempts.
const (
	retryPause = 100 * time.Millisecond
	retryMost  = time.Second
)

// BucketWidth is how much later than its time a record may leave the stream: a
// wider bucket keeps the dead longer, a narrower one makes more subjects, which
// the servers keep in memory.
const BucketWidth = time.Hour

// open opens the stream, making it if there is none. Whoever else does so at the
// same time opens the same.
func (l *Log) open(ctx context.Context) (*stream, error) {
	if err := l.checkSyncing(); err != nil {
		return nil, err
	}
	if err := l.link.CheckVersion(); err != nil {
		return nil, err
	}
	s, err := l.lookUp(ctx)
	made := false
	if errors.Is(err, jetstream.ErrStreamNotFound) {
		s, made, err = l.make(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("open the stream %s: %w", l.cfg.Stream, err)
	}
	opened, err := l.check(s)
	if err != nil {
		if made && !errors.Is(err, diskstore.ErrOtherCluster) {
			l.unmake(ctx)
		}
		return nil, fmt.Errorf("the stream %s: %w", l.cfg.Stream, err)
	}
	if l.ofFirstRelease(s.CachedInfo().Config) {
		if err := l.setFormat(ctx, opened, true); err != nil {
			return nil, err
		}
	}
	l.size.set(s.CachedInfo(), l.cfg.Steady())
	return opened, nil
}

func (l *Log) lookUp(ctx context.Context) (jetstream.Stream, error) {
	ctx, cancel := l.attempt(ctx, "STREAM.INFO")
	defer cancel()
	s, err := l.js.Stream(ctx, l.cfg.Stream)
	return s, l.cause(ctx, err)
}

// reconfigure applies change to the configuration that s has now, which other nodes may have updated.
func (l *Log) reconfigure(ctx context.Context, s *stream, change func(*jetstream.StreamConfig) (changed bool)) error {
	found, err := l.lookUp(ctx)
	if err != nil {
		return err
	}
	if now, err := l.check(found); err != nil || now.prefix != s.prefix {
		return cmp.Or(err, ErrReplaced)
	}
	c := found.CachedInfo().Config
	if !change(&c) {
		return nil
	}
	ctx, cancel := l.attempt(ctx, "STREAM.UPDATE")
	defer cancel()
	_, err = l.js.UpdateStream(ctx, c)
	return l.cause(ctx, err)
}

// make creates the stream, or returns the one that another node has just created.
func (l *Log) make(ctx context.Context) (s jetstream.Stream, made bool, err error) {
	ctx, cancel := l.link.Attempt(ctx, 2*attemptTimeout, "STREAM.CREATE")
	defer cancel()
	return l.js.Create(ctx, l.newStream(), func(natsconn.Quota) int64 { return l.cfg.MaxBytes })
}

// unmake removes a stream that this node has just made and that turned out not to
// be what it asked for: it would be in the way after an upgrade.
func (l *Log) unmake(ctx context.Context) {
	ctx, cancel := l.attempt(ctx, "STREAM.DELETE")
	defer cancel()
	if err := l.js.DeleteStream(ctx, l.cfg.Stream); err != nil {
		l.log.Warn("the server created the stream with a different configuration than requested, and the node cannot "+
			"delete it; delete it by hand",
			"stream", l.cfg.Stream, "error", l.cause(ctx, err))
	}
}

// checkSyncing refuses servers that may forget what they have acknowledged.
func (l *Log) checkSyncing() error {
	if err := l.link.Down(); err != nil {
		return err
	}
	known := l.cfg.SyncingServer != "" && l.link.ConnectedServerName() == l.cfg.SyncingServer
	if !known && !l.cfg.DangerouslyAssumeSync {
		return cmp.Or(l.link.Down(), ErrMayNotSync) // a connection that has just ended has no server name
	}
	return nil
}

func (l *Log) newStream() jetstream.StreamConfig {
	var id [8]byte
	rand.Read(id[:]) // never fails
	return jetstream.StreamConfig{
		Name: l.cfg.Stream,
		Description: "revocations of the Rescind cluster " + l.cfg.Cluster +
			"; what is deleted here is lost when its nodes restart",
		Subjects: []string{l.subjects() + hex.EncodeToString(id[:]) + ".>"},
		Storage:  jetstream.FileStorage,
		Replicas: l.cfg.Replicas,
		MaxBytes: l.cfg.MaxBytes,
		Discard:  jetstream.DiscardNew,
		Metadata: map[string]string{keyCheckName: hex.EncodeToString(l.cfg.KeyCheck[:])},
	}
}

func (l *Log) subjects() string { return "rescind." + l.cfg.Cluster + ".log." }

// check refuses a stream that can't keep the promise. Replicas, limits in bytes
// and the servers that hold it are the operator's.
//
// Streams that earlier versions made let messages expire by themselves, which
// can't be undone and harms nobody: what has such a header is not counted.
func (l *Log) check(found jetstream.Stream) (*stream, error) {
	c := found.CachedInfo().Config
	subjects, err := l.checkFormat(c)
	if err != nil {
		return nil, err
	}
	s := &stream{Stream: found, replicas: c.Replicas, inactiveThreshold: inactiveThreshold}
	if limit := c.ConsumerLimits.InactiveThreshold; limit > 0 {
		s.inactiveThreshold = min(inactiveThreshold, limit)
	}
	fits := false
	if len(subjects) == 1 {
		text, after := strings.CutSuffix(subjects[0], ".>")
		text, before := strings.CutPrefix(text, l.subjects())
		s.prefix = strings.TrimSuffix(subjects[0], ">")
		s.id, fits = idOf(text)
		fits = fits && after && before
	}
	if !fits {
		return nil, fmt.Errorf("%w: its subjects are %.200q", ErrWrongStream, c.Subjects)
	}
	for what, wrong := range map[string]bool{
		"it must use file storage":           c.Storage != jetstream.FileStorage,
		"it must use the discard policy new": c.Discard != jetstream.DiscardNew,
		"it must use limits retention, with no limit on the age or number of messages": c.MaxAge != 0 || c.MaxMsgs > 0 ||
			c.MaxMsgsPerSubject > 0 || c.Retention != jetstream.LimitsPolicy,
		"it must have no maximum message size":              c.MaxMsgSize > 0,
		"it must acknowledge messages (no_ack must be off)": c.NoAck,
		"it must not be sealed, and must have no mirror, sources or subject " +
			"transform": c.Mirror != nil || len(c.Sources) > 0 || c.Sealed ||
			c.SubjectTransform != nil,
	} {
		if wrong {
			return nil, fmt.Errorf("%w: %s", ErrWrongStream, what)
		}
	}
	s.rollup.Store(c.AllowRollup)
	return s, nil
}

func (s *stream) bucketSubject(bucket uint64) string {
	return s.prefix + "r." + strconv.FormatUint(bucket, 10)
}

func (s *stream) markSubject(origin uint64) string { return fmt.Sprintf("%sm.%016x", s.prefix, origin) }

// fatal reports whether trying again can't help.
func fatal(err error) bool {
	return errors.Is(err, diskstore.ErrOtherCluster) || errors.Is(err, diskstore.ErrFormat) ||
		errors.Is(err, ErrWrongStream) || errors.Is(err, ErrMayNotSync)
}
