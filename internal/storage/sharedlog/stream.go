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

	"rescind/internal/network/natsconn"
	"rescind/internal/storage/durable"
)

// stream is an opened stream. Its subjects are
//
//	rescind.CLUSTER.log.ID.r.BUCKET   records that expire in that bucket
//	rescind.CLUSTER.log.ID.c.update   new values of counters
//	rescind.CLUSTER.log.ID.c.copy     copies of all counters, which replace the earlier values
//	rescind.CLUSTER.log.ID.m.ORIGIN   the latest marks of a node
//	rescind.CLUSTER.log.ID.w          who writes back what the stream has lost
//	rescind.CLUSTER.log.ID.k          notices that keys are retired
//
// where ID is random. So a node cannot accidentally write to a recreated stream of the same name.
type stream struct {
	*natsconn.Stream
	prefix string // "rescind.CLUSTER.log.ID.", the common prefix of the stream's subjects
	id     uint64
	rollup atomic.Bool // the stream still allows roll-up headers; see Log.forbidRollup

	keepsCreation bool // see Log.KeepsCreation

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

// KeepsCreation reports whether the stream was made by a release that gives every list a creation record. Such a stream
// holds no list while it has no record, whoever has written marks to it. Call KeepsCreation after Load.
func (l *Log) KeepsCreation() bool { return l.stream.Load().keepsCreation }

// keepsCreationName is the key under which the stream's metadata says so.
const keepsCreationName = "rescind-creation-record"

// keyCheckName is the key under which the stream's metadata stores Config.KeyCheck.
const keyCheckName = "rescind-key-check"

// attemptTimeout bounds one request.
const attemptTimeout = 2 * time.Second

// retryPause is the initial pause between retries, and retryMost is the longest.
const (
	retryPause = 100 * time.Millisecond
	retryMost  = time.Second
)

// BucketWidth is the time span of an expiry bucket, the unit in which records are deleted. A record may stay in the
// stream this long after it expires. Wider buckets keep expired records longer. Narrower buckets need more subjects,
// which the servers keep in memory.
const BucketWidth = time.Hour

// open opens the stream, creating it if it does not exist. Nodes that do so concurrently get the same stream.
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
		if made && !errors.Is(err, durable.ErrOtherCluster) {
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
	s, err := l.js.API().Stream(ctx, l.cfg.Stream)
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
	_, err = l.js.API().UpdateStream(ctx, c)
	return l.cause(ctx, err)
}

// make creates the stream, or returns the one that another node has just created.
func (l *Log) make(ctx context.Context) (s jetstream.Stream, made bool, err error) {
	ctx, cancel := l.link.Attempt(ctx, 2*attemptTimeout, "STREAM.CREATE")
	defer cancel()
	return l.js.Create(ctx, l.newStream(), func(natsconn.Quota) int64 { return l.cfg.MaxBytes })
}

// unmake deletes a stream that this node has just created if the server did not apply the requested configuration. The
// unsuitable stream would otherwise still block the node after the server is upgraded.
func (l *Log) unmake(ctx context.Context) {
	ctx, cancel := l.attempt(ctx, "STREAM.DELETE")
	defer cancel()
	if err := l.js.API().DeleteStream(ctx, l.cfg.Stream); err != nil {
		l.log.Warn("the server created the stream with a different configuration than requested, and the node cannot "+
			"delete it; delete it by hand",
			"stream", l.cfg.Stream, "error", l.cause(ctx, err))
	}
}

// checkSyncing returns ErrMayNotSync unless the server is known or assumed to sync each write before acknowledging it.
func (l *Log) checkSyncing() error {
	if err := l.link.Down(); err != nil {
		return err
	}
	known := l.cfg.SyncingServer != "" && l.link.Conn().ConnectedServerName() == l.cfg.SyncingServer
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
		Metadata: map[string]string{keyCheckName: hex.EncodeToString(l.cfg.KeyCheck[:]), keepsCreationName: "1"},
	}
}

func (l *Log) subjects() string { return "rescind." + l.cfg.Cluster + ".log." }

// check returns an error if the stream's configuration could lose acknowledged revocations or does not belong to this
// cluster. The replica count, the size limit and the placement are left to the operator.
//
// Streams created by earlier releases allow per-message TTLs. That setting cannot be turned off, but it is harmless:
// loss detection does not count messages that have a TTL header.
func (l *Log) check(found jetstream.Stream) (*stream, error) {
	c := found.CachedInfo().Config
	subjects, err := l.checkFormat(c)
	if err != nil {
		return nil, err
	}
	s := &stream{Stream: l.js.Keep(found), replicas: c.Replicas, inactiveThreshold: inactiveThreshold}
	if limit := c.ConsumerLimits.InactiveThreshold; limit > 0 {
		s.inactiveThreshold = min(inactiveThreshold, limit)
	}
	fits := false
	if len(subjects) == 1 {
		text, after := strings.CutSuffix(subjects[0], ".>")
		text, before := strings.CutPrefix(text, l.subjects())
		s.prefix = strings.TrimSuffix(subjects[0], ">")
		s.id, fits = parseStreamID(text)
		fits = fits && after && before
	}
	if !fits {
		return nil, fmt.Errorf("%w: its subjects are %.200q", ErrWrongStream, c.Subjects)
	}
	// A limit on the age or number of messages would drop live revocations.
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
	s.keepsCreation = c.Metadata[keepsCreationName] != ""
	return s, nil
}

func (s *stream) bucketSubject(bucket uint64) string {
	return s.prefix + "r." + strconv.FormatUint(bucket, 10)
}

func (s *stream) markSubject(origin uint64) string { return fmt.Sprintf("%sm.%016x", s.prefix, origin) }

// fatal reports whether err is permanent, so that retrying cannot help.
func fatal(err error) bool {
	return errors.Is(err, durable.ErrOtherCluster) || errors.Is(err, durable.ErrFormat) ||
		errors.Is(err, ErrWrongStream) || errors.Is(err, ErrMayNotSync)
}
