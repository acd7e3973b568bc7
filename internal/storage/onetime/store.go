// Package onetime decides who uses a one-time token first, once and for a whole
// cluster.
//
// It guarantees that at most one claim to a token wins, across all nodes and for as long as any node can accept the
// token. If the outcome cannot be known, no claim wins. The loss of a server, a majority or an answer can therefore
// cost a token its one use, but never gives it a second.
//
// A claim is a put-if-absent in a JetStream key-value bucket, which is replicated by Raft. The digests are spread over
// several buckets, because one bucket is one log with one leader. The guarantee depends on the servers' disks. A server
// that answers before it has synced can forget a claim when the power fails (JetStream does by default, for two
// minutes), so a Store refuses servers that are not known to sync. The guarantee also requires that nobody deletes keys
// by hand.
//
// The refreshes of one session share a key, which holds the greatest value that
// has been claimed and moves by compare-and-set: see [Store.ClaimCounter].
//
// The first bucket holds the format version of all buckets and a check value of
// the cluster key. A Store refuses buckets with another version or check value.
// Unversioned buckets get both at their first use.
//
// A key occupies about 260 bytes of the server's memory until its token has expired. 'bench/lab consume' measures the
// speed.
package onetime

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

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"rescind"
	"rescind/internal/base/defaults"
	"rescind/internal/network/natsconn"
)

// Config says where claims are kept. All nodes of a cluster must use the same servers and the same number of buckets.
// Once the buckets exist, another number is refused.
type Config struct {
	// Cluster is part of the buckets' names: letters, digits, - and _.
	Cluster string

	// URL lists the servers, separated by commas.
	URL string

	// Login holds this node's credentials, and the authorities that it trusts.
	Login natsconn.Login

	// Domain is the JetStream domain that the buckets are in. Empty means the connected server's own. Buckets that
	// already exist in the server's own domain take precedence.
	Domain string

	// Buckets is the number of buckets over which the digests are spread. 0 means defaults.Buckets, and the maximum is
	// defaults.MaxBuckets. To change it, delete the buckets after every consumed token has expired.
	Buckets int

	// Replicas is how many servers hold each bucket: 1, 3 or 5. 0 means 1. With
	// more than one, a minority of them may be lost.
	Replicas int

	// SyncingServer is the name of servers that are known to sync every write
	// before they answer. Empty: none are.
	SyncingServer string

	// DangerouslyAssumeSync accepts servers of any name. Set it if every server has sync_interval: always in its
	// configuration, which NATS does not report to its clients. Without that setting, a power failure can give a token
	// a second use.
	DangerouslyAssumeSync bool

	// KeyCheck identifies the key of the digests. Buckets that were written with another one are refused.
	KeyCheck [16]byte

	// Knows reports whether the node holds a record under a digest. Such a digest is not a legacy digest.
	// Knows is called only for the keys of unversioned buckets. nil means that the node holds no records.
	Knows func(rescind.Digest) bool

	// Now is the node's wall clock. nil means time.Now.
	Now func() time.Time

	// Logger receives what an operator should know. nil means slog.Default().
	Logger *slog.Logger
}

var domainNames = regexp.MustCompile(`^[A-Za-z0-9_-]{1,100}$`)

func (c *Config) validate() error {
	c.Buckets, c.Replicas = cmp.Or(c.Buckets, defaults.Buckets), cmp.Or(c.Replicas, 1)
	if c.Knows == nil {
		c.Knows = func(rescind.Digest) bool { return false }
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	switch {
	case !defaults.ClusterName.MatchString(c.Cluster):
		return fmt.Errorf("the cluster name %.80q is not valid in a bucket name; use letters, digits, - and _", c.Cluster)
	case c.URL == "":
		return errors.New("no URL; strict one-time tokens need a NATS server that all nodes share")
	case c.Domain != "" && !domainNames.MatchString(c.Domain):
		return fmt.Errorf("the JetStream domain %.80q is not valid; use letters, digits, - and _", c.Domain)
	case c.Buckets < 1 || c.Buckets > defaults.MaxBuckets:
		return fmt.Errorf("%d buckets; use 1 to %d", c.Buckets, defaults.MaxBuckets)
	case !defaults.ValidReplicas(c.Replicas):
		return fmt.Errorf("%d replicas; use 1, 3 or 5", c.Replicas)
	}
	return nil
}

// ErrMayNotSync means that the server is not known to sync what it acknowledges; see Config.DangerouslyAssumeSync.
var ErrMayNotSync = errors.New("a node cannot check that the NATS servers sync each write, and without that a " +
	"power failure can let a one-time token be used twice; set sync_interval: always on every server and then set " +
	"one-time.dangerously-assume-sync, or use a node's embedded server")

// Store is a client of the shared store. Its methods are safe for concurrent
// use.
type Store struct {
	cfg  Config
	log  *slog.Logger
	conn *natsconn.Link

	js       atomic.Pointer[natsconn.JetStream] // of the server's own domain, until locate chooses another
	located  atomic.Bool                        // js is final
	locating chan struct{}                      // has capacity 1, and is full while a call of locate runs

	writingFormat chan struct{} // has capacity 1, and is full while a call of writeFormat runs

	mu        sync.Mutex // guards the fields below; never held during I/O
	cachedFor *nats.Conn // the connection to which buckets and described belong
	buckets   []jetstream.KeyValue
	described description // the zero value: not known
	asOf      uint64      // the connection's number of reconnects when described was read
}

// Open returns a Store without waiting for a connection, and keeps dialling in the background. It fails only for
// invalid settings. The caller must Close the Store.
func Open(cfg Config) (*Store, error) {
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("one-time tokens: %w", err)
	}
	s := &Store{cfg: cfg, log: cmp.Or(cfg.Logger, slog.Default()), buckets: make([]jetstream.KeyValue, cfg.Buckets)}
	s.writingFormat = make(chan struct{}, 1)
	s.locating = make(chan struct{}, 1)
	conn, err := natsconn.Dial(natsconn.Config{
		URL: cfg.URL, Login: cfg.Login, Name: "rescind one-time tokens", Logger: s.log,
	})
	if err != nil {
		return nil, fmt.Errorf("one-time tokens: %w", err)
	}
	s.conn = conn
	js, err := conn.JetStream("", settings)
	if err != nil {
		s.Close()
		return nil, fmt.Errorf("one-time tokens: %w", err)
	}
	s.js.Store(js)
	s.located.Store(cfg.Domain == "")
	return s, nil
}

// connLocked returns the current connection, and first drops what was cached for an earlier one.
func (s *Store) connLocked() *nats.Conn {
	if conn := s.conn.Conn(); conn != s.cachedFor {
		clear(s.buckets)
		s.cachedFor, s.described = conn, description{}
	}
	return s.cachedFor
}

// Close ends the connection. Claims that are under way fail.
func (s *Store) Close() { s.conn.Close() }

// bucket returns the bucket of d, and creates it on first use.
func (s *Store) bucket(ctx context.Context, d rescind.Digest) (jetstream.KeyValue, error) {
	if !s.cfg.DangerouslyAssumeSync &&
		(s.cfg.SyncingServer == "" || s.conn.Conn().ConnectedServerName() != s.cfg.SyncingServer) {
		return nil, cmp.Or(s.conn.Down(), ErrMayNotSync)
	}
	if _, err := s.open(ctx, 0); err != nil { // it says how many there are
		return nil, err
	}
	return s.open(ctx, int(d.Hi%uint64(s.cfg.Buckets)))
}
