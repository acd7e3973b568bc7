package sharedlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"sync"
	"sync/atomic"
	"time"

	"rescind/internal/base/defaults"
	"rescind/internal/base/telemetry"
	"rescind/internal/network/natsconn"
	"rescind/internal/protocol/identity"
	"rescind/internal/storage/durable"
)

// Errors that callers can tell apart with errors.Is.
var (
	// ErrFull means that the stream has reached its size limit and refuses new messages.
	ErrFull = errors.New("the stream of revocations is full; raise its limit (nats stream edit) and store.max-bytes, " +
		"or wait for revocations to expire (in Go: cluster.Config.SharedLog.MaxBytes)")

	// ErrMayNotSync means that the NATS servers are not known to sync a write to disk before they acknowledge it.
	ErrMayNotSync = errors.New("a node cannot check that the NATS servers sync each write, and without that a power " +
		"failure can lose acknowledged revocations; set sync_interval: always on every server, then set " +
		"store.dangerously-assume-sync (in Go: cluster.Config.SharedLog.DangerouslyAssumeSync)")

	// ErrWrongStream means that the stream's configuration cannot guarantee that acknowledged revocations are kept.
	ErrWrongStream = errors.New("the stream's configuration is unsuitable")

	// ErrReplaced means that the stream was deleted or recreated after this node opened it.
	ErrReplaced = errors.New("the stream of revocations was deleted or recreated, so its revocations exist only in " +
		"the nodes' memory; back up one node, restart all nodes, and restore the backup")
)

// Config specifies the stream and how to reach it. All nodes of a cluster must use the same stream.
type Config struct {
	// Cluster is part of the subjects: letters, digits, - and _.
	Cluster string

	URL   string         // the servers, separated by commas
	Login natsconn.Login // this node's credentials, and which servers it trusts

	// Domain is the stream's JetStream domain. Empty means the domain of the connected server.
	Domain string

	// Stream is the stream's name. Empty means "rescind-log-" followed by Cluster.
	Stream string

	// Replicas is the number of servers that store the stream: 1, 3 or 5. 0 means 1. It applies only when the stream is
	// created; an operator may change it later.
	Replicas int

	// MaxBytes limits the stream's size, and is applied when the stream is created. 0 means 1 GiB, which holds about 30
	// million revocations if they are committed in large batches.
	MaxBytes int64

	// SyncingServer names a NATS server that is known to sync every write. DangerouslyAssumeSync assumes that all servers
	// do. Both work as in onetime.Config.
	SyncingServer         string
	DangerouslyAssumeSync bool

	// KeyCheck and LegacyKeyCheck are fingerprints of the cluster's key and name, as in diskstore.Options.
	KeyCheck, LegacyKeyCheck [16]byte

	// Keys holds every key that the cluster has had, oldest first; at least one is required. New messages are encrypted
	// with Keys[Current], or with the oldest unretired key if another node has retired Keys[Current]. The first Retired
	// keys decrypt only messages that were written before their retirement.
	Keys             []durable.Sealer
	Current, Retired int

	Steady func() time.Duration // a monotonic clock that includes time spent suspended; required

	// MarkEvery is how often the node writes a mark, a message that reports its progress. 0 means DefaultMarkEvery.
	MarkEvery time.Duration

	// Logger receives what an operator should know. nil means slog.Default().
	Logger *slog.Logger

	anyClock   bool          // for tests: Drop does not check its time against the server's clock
	countEvery time.Duration // how often to check the stream for lost messages; 0 means 15 s
	purgeDelay time.Duration // for tests; 0 means defaultPurgeDelay
}

// DefaultMarkEvery is the default for Config.MarkEvery. A node's staleness bound grows to this interval plus a round
// trip to the servers before it is renewed.
const DefaultMarkEvery = defaults.MarkEvery

var names = regexp.MustCompile(`^[A-Za-z0-9_-]{1,100}$`)

func (c *Config) validate() error {
	c.Stream = cmp.Or(c.Stream, "rescind-log-"+c.Cluster)
	c.Replicas, c.MaxBytes = cmp.Or(c.Replicas, 1), cmp.Or(c.MaxBytes, defaults.StreamBytes)
	c.purgeDelay = cmp.Or(c.purgeDelay, defaultPurgeDelay)
	c.countEvery = cmp.Or(c.countEvery, 15*time.Second)
	c.MarkEvery, c.Logger = cmp.Or(c.MarkEvery, DefaultMarkEvery), cmp.Or(c.Logger, slog.Default())
	switch {
	case !names.MatchString(c.Cluster), !names.MatchString(c.Stream):
		return fmt.Errorf("the names of the cluster %.80q and the stream %.80q; use letters, digits, - and _",
			c.Cluster, c.Stream)
	case c.URL == "":
		return errors.New("no URL; the log needs NATS servers that all nodes share")
	case !defaults.ValidReplicas(c.Replicas):
		return fmt.Errorf("%d replicas; use 1, 3 or 5", c.Replicas)
	case c.Domain != "" && !names.MatchString(c.Domain):
		return fmt.Errorf("the JetStream domain %.80q; use letters, digits, - and _", c.Domain)
	case c.MaxBytes < 0:
		return fmt.Errorf("a limit of %d bytes", c.MaxBytes)
	}
	return nil
}

// Log is one node's handle on the shared stream. Its methods are safe for concurrent use, except that Load must return
// before Follow is called.
type Log struct {
	cfg      Config
	log      *slog.Logger
	link     *natsconn.Link
	js       *natsconn.JetStream
	identity durable.Identity

	closed  context.Context // ends with Close
	close   context.CancelFunc
	closing sync.Mutex // orders calls.Add before calls.Wait
	calls   sync.WaitGroup

	stream    atomic.Pointer[stream] // nil until it has been opened
	own       atomic.Uint64          // the sequence number up to which this node's records are durable
	reader    reader
	consumers consumers
	history   history
	size      size
	clocks    clocks

	legacyUntil atomic.Int64 // the latest expiry of the legacy records that were read or written
	expiredAt   atomic.Int64 // the latest time at which this node may have dropped expired records from its set

	marking chan struct{} // a semaphore that is held while a mark is being written

	writing sync.Mutex // guards numbers and written; never held during I/O
	numbers uint64     // the last number that this node has assigned to a record message
	written counts     // this node's acknowledged record messages, counted by expiry bucket

	trouble  trouble
	counters struct{ commits, batches, skipped, duplicates, losses, rewritten atomic.Uint64 }

	published *telemetry.Histogram // the time from publishing a message to its acknowledgement
}

// Open returns a Log without waiting for a connection, and keeps dialing in the background. It fails only if cfg is
// invalid. The caller must Close the Log.
func Open(cfg Config) (*Log, error) {
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("the shared log: %w", err)
	}
	link, err := natsconn.Dial(natsconn.Config{
		URL: cfg.URL, Login: cfg.Login, Name: "rescind revocations", Logger: cfg.Logger,
	})
	if err != nil {
		return nil, fmt.Errorf("the shared log: %w", err)
	}
	l := &Log{
		cfg: cfg, log: cfg.Logger, link: link, identity: newIdentity(),
		published: telemetry.NewHistogram(durable.SyncBounds),
	}
	l.closed, l.close = context.WithCancel(context.Background())
	l.written, l.marking = counts{}, make(chan struct{}, 1)
	l.reader.isLate = func(sentAt time.Duration) bool { return cfg.Steady()-sentAt > cfg.purgeDelay }
	l.reader.reset(false)
	l.trouble.init()
	l.js, err = link.JetStream(cfg.Domain, natsconn.Settings{
		Replicas: "store.replicas (in Go: cluster.Config.SharedLog.Replicas)",
		Size:     "store.max-bytes (in Go: cluster.Config.SharedLog.MaxBytes)",
	})
	if err != nil {
		l.Close()
		return nil, fmt.Errorf("the shared log: %w", err)
	}
	return l, nil
}

// newIdentity generates a new identity for this process run. A node without a disk keeps none across restarts.
func newIdentity() durable.Identity {
	key := identity.New()
	return durable.Identity{Origin: key.Origin(), Key: key, Epoch: uint64(max(time.Now().UnixMilli(), 1))}
}

// Identity returns this node's identity, which is new in every process run.
func (l *Log) Identity() durable.Identity { return l.identity }

// Close aborts calls in progress with durable.ErrClosed and disconnects. Committed batches remain durable. Close may
// be called more than once.
func (l *Log) Close() error {
	l.closing.Lock()
	l.close()
	l.closing.Unlock()
	l.calls.Wait()
	l.link.Close()
	return nil
}

// during registers a call in progress and returns a context that ends when ctx ends or the Log is closed. ok is false
// if the Log is already closed. Otherwise the caller must call done.
func (l *Log) during(ctx context.Context) (inner context.Context, done func(), ok bool) {
	l.closing.Lock()
	defer l.closing.Unlock()
	if l.closed.Err() != nil {
		return nil, nil, false
	}
	l.calls.Add(1)
	inner, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(l.closed, func() { cancel(durable.ErrClosed) })
	return inner, func() { stop(); cancel(nil); l.calls.Done() }, true
}

// Stats returns the counters since Open. Stats.Syncs measures the time from publishing each message to its
// acknowledgement.
func (l *Log) Stats() durable.Stats {
	_, err := l.Trouble()
	st := durable.Stats{
		Commits:    l.counters.commits.Load(),
		Syncs:      l.published.Snapshot(),
		Skipped:    l.counters.skipped.Load(),
		Duplicates: l.counters.duplicates.Load(),
		Losses:     l.counters.losses.Load(),
		Rewritten:  l.counters.rewritten.Load(),
		Failed:     err,
	}
	st.SharedBytes, st.SharedLimit = l.size.get()
	if s := l.stream.Load(); s != nil {
		st.AllowsRollup = s.rollup.Load()
	}
	return st
}
