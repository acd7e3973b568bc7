package cluster

import (
	"context"
	"iter"
	"log/slog"
	"net"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/network/delivery"
	"rescind/internal/protocol/fleet"
	"rescind/internal/protocol/keys"
	"rescind/internal/storage/durable"
)

// Drivers opens the stores and transports that need a large library: Pebble, memberlist or NATS. The engine imports
// none of those, so a program links them only if it imports [rescind/cluster/transports] or
// [rescind/cluster/drivers].
//
// The zero value starts a node that has Config.SQL or Config.Memory, and no transport. Any other node needs the drivers
// for its settings.
type Drivers struct {
	OpenDisk    func(cfg Config, k StoreKeys, log *slog.Logger) (Disk, error)
	OpenStream  func(cfg Config, natsURL string, k StoreKeys, log *slog.Logger) (Stream, error)
	OpenBuckets func(cfg Config, o BucketOptions) (Buckets, error)

	OpenMemberlist func(e Endpoint, o MemberlistOptions) (Memberlist, error)
	OpenNATS       func(e Endpoint, url string, c *NATS) (NATSClient, error)

	// CheckNATS returns an error if the URL and the credentials in c cannot be used together.
	CheckNATS func(c *NATS) error

	// Listen opens the port for followers. If it is nil, the node listens for TCP.
	Listen func(address string) (net.Listener, error)
}

func (d Drivers) listen(address string) (net.Listener, error) {
	if d.Listen == nil {
		return net.Listen("tcp", address)
	}
	return d.Listen(address)
}

// forReplicas returns drivers whose gossip suits autoscaled replicas, which are many, and come and go.
func (d Drivers) forReplicas() Drivers {
	open := d.OpenMemberlist
	d.OpenMemberlist = func(e Endpoint, options MemberlistOptions) (Memberlist, error) {
		options.SparseChecks = true
		options.JoinGrace = lastingAfter
		return open(e, options)
	}
	return d
}

// StoreKeys is what a store needs to know of the cluster's keys.
type StoreKeys struct {
	// Check is the fingerprint by which a store recognises its cluster. LegacyCheck is the fingerprint of release 0.1.
	Check, LegacyCheck [16]byte

	// Sealers has a cipher for each secret of Ring. A data directory is not encrypted, and gets neither.
	Sealers []durable.Sealer
	Ring    keys.Ring
}

// Disk is a data directory. [rescind/internal/storage/diskstore.Store] documents the methods.
type Disk interface {
	Identity() durable.Identity
	Stats() durable.Stats
	Close() error

	LoadShards(now rescind.Millis, take func([]rescind.Record)) ([]durable.Watermark, error)
	Notes() ([]durable.Note, error)
	Roll() ([]byte, error)
	Clock() (durable.Clock, error)

	Commit(b durable.Batch) error
	KeepClock(c durable.Clock) error
	Drop(now rescind.Millis) error
	DropOldCounters(current func(rescind.Digest) (rescind.Record, bool)) error

	Supersede() error
	BeginAbove(epoch uint64) error
}

// Stream is a shared log in JetStream. [rescind/internal/storage/sharedlog.Log] documents the methods without a
// comment.
type Stream interface {
	sharedStream
	Identity() durable.Identity
	Stats() durable.Stats
	Close() error

	Load(ctx context.Context, now rescind.Millis, yield func(rescind.Record)) ([]durable.Watermark, error)
	Follow(ctx context.Context, merge func(rescind.Record), holding iter.Seq[rescind.Record], held func())
	Clock() (durable.Clock, error)
	KeepsCreation() bool

	Commit(ctx context.Context, b durable.Batch) error
	KeepClock(c durable.Clock) error
	Drop(ctx context.Context, now rescind.Millis) error

	Trouble() (changed <-chan struct{}, err error)
	ReadTrouble() error

	// OutageKind classifies an error from Trouble.
	OutageKind(outage error) ReasonKind
}

// BucketOptions is what the buckets need besides the Config.
type BucketOptions struct {
	NATSURL  string
	KeyCheck [16]byte
	Knows    func(rescind.Digest) bool // Knows reports whether the node's set holds a record with this digest.
	Logger   *slog.Logger
}

// Buckets decides strict one-time tokens in JetStream. [rescind/internal/storage/onetime.Store] documents the methods
// without a comment.
type Buckets interface {
	// ClaimUse claims the token with the digest d for use. The result winner is the use that has won, if it is known.
	ClaimUse(
		ctx context.Context, d rescind.Digest, use rescind.Use, expires rescind.Millis,
	) (hasWon bool, winner rescind.Use, err error)

	ClaimCounter(ctx context.Context, r rescind.Record) (hasWon bool, err error)
	Identity(ctx context.Context) (rescind.Millis, error)
	LegacyUntil(ctx context.Context) (rescind.Millis, error)
	Probe(ctx context.Context) error
	Close()

	// NeedsOperator reports whether an error from Probe lasts until somebody changes the servers or the settings.
	NeedsOperator(err error) bool
}

// Endpoint describes this node to a transport. The fields mean the same as in the transports' own configurations.
type Endpoint struct {
	Cluster  string
	Name     string
	Node     delivery.Node
	Handler  delivery.Handler
	OnChange func()
	Logger   *slog.Logger

	NATSGroup string // This is NATSConfig.Group.
}

// MemberlistOptions holds the remaining fields of [rescind/gossip/transport.MemberlistConfig].
type MemberlistOptions struct {
	Gossip
	Keys         [][]byte
	SparseChecks bool
	JoinGrace    time.Duration
}

// Memberlist is the gossip transport. [rescind/gossip/transport.Memberlist] documents the methods.
type Memberlist interface {
	messageTransport
	SetDatabase(r fleet.Replica)
	Gossip(msg []byte, first delivery.Node)
	SetKeys(keys [][]byte) error

	Addr() string
	Advertised() string
	Peers() []delivery.Peer
	Paths() []delivery.Path

	Contact(ctx context.Context, address string) error
	SeedsTried() bool
	SeedHasOtherKey() bool
	Survey(ctx context.Context, reached, missing []gossip.Origin) gossip.Survey
}

// NATSClient is the NATS transport. [rescind/gossip/transport.NATS] documents the methods.
type NATSClient interface {
	messageTransport
	Server() uint32
	Survey(ctx context.Context) error
}
