package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/follow"
	"rescind/follow/stream"
	"rescind/gossip"
	"rescind/gossip/transport"
	"rescind/internal/keys"
	"rescind/internal/replica"
	"rescind/internal/storage/onetime"
	"rescind/internal/storage/sharedlog"
)

// Node is one member of the cluster. All its methods are safe for concurrent
// use.
type Node struct {
	cfg     Config                 // of its policy, what the node started with
	policy  atomic.Pointer[Policy] // never nil
	log     *slog.Logger
	started time.Duration // on the steady clock
	set     *filter.Set
	replica *replica.Replica // wraps set
	store   durable
	sealer  *transport.Ring
	guard   transport.Guard // lets each message in once

	embeddedURL  string // of the NATS server in this process
	stopEmbedded func() // nil if there is none

	gossip     *transport.Memberlist // nil if it is off
	transports []mover
	turn       atomic.Uint64 // which transport takes the next large message
	connected  chan struct{} // a transport has gained or lost a member or its server

	inbox     inbox
	proposals chan proposal
	orders    chan order // of an administrator
	commits   chan *gossip.Commit
	committed chan error
	readers   readers

	feed         *follow.Feed   // nil: nobody may follow this node
	followers    *stream.Server // likewise
	readerTokens []string       // see Feed

	ready    atomic.Bool
	clockOff atomic.Bool // most members being heard contradict this machine's clock
	readyCh  chan struct{}
	view     atomic.Pointer[view] // published by the loop; nil until loaded
	acks     ackTracker
	stored   stored // by how many of the named members
	events   hub

	counters  counters
	measured  measured
	lastOther atomic.Int64 // when a message of another version came, on the steady clock; 0: never

	lastForeign atomic.Int64 // when a message came that another key seals, in Unix nanoseconds; 0: never
	outdated    outdatedNodes

	onetime   *onetime.Store // nil if strict one-time tokens are off
	strict    strictHealth
	storeTold atomic.Int64   // when others were told which store decides, on the steady clock; 0: not yet
	storeTurn atomic.Uint64  // see storeRecord
	shared    *sharedlog.Log // the store, if it is the shared log, or nil
	vouched   chan struct{}  // the shared log has news to vouch for
	uses      uses
	shares    shares
	repeats   repeats

	setKeys  sync.Mutex // orders SetTransportKeys
	closing  atomic.Bool
	shutdown sync.Once
	stop     context.CancelFunc
	running  sync.WaitGroup
	stopped  chan struct{} // closed when nothing is proposed any more

	// alive ends when the node no longer learns what is revoked: it is closed, or
	// has failed. Its cause says which. From then on nothing is Valid.
	alive    context.Context
	end      context.CancelCauseFunc
	failOnce sync.Once
	failed   chan struct{}
	failure  error // set before failed is closed
}

// mover is a transport: it moves opaque messages, perhaps loses, doubles or
// reorders them, and never blocks.
type mover interface {
	Name() string
	Broadcast(msg []byte)
	Send(to transport.Node, msg []byte) bool
	Limit(to transport.Node) int // bytes of a message to a node, or with 0 to whomever; 0: none gets there now
	Status() transport.Status
	Close(ctx context.Context) error
}

// Open starts a node and returns when it is ready: its disk is loaded and it
// has synchronised with a peer, or is alone by configuration, or is the first of its
// cluster, or has reached none for Config.JoinTimeout, knows its own disk and may
// serve from it. ctx governs the
// opening only; if it ends first, the node is closed again and the error says what it was
// waiting for.
func Open(ctx context.Context, cfg Config) (*Node, error) {
	n, err := Start(cfg)
	if err != nil {
		return nil, inGoTerms{err}
	}
	select {
	case <-n.readyCh:
		return n, nil
	case <-n.failed:
		return nil, errors.Join(inGoTerms{n.failure}, n.Close())
	case <-ctx.Done():
		why := strings.Join(Words(n.Status().Reasons), "; ")
		err := fmt.Errorf("wait until node %s is ready: %w: %s", n.cfg.Name, context.Cause(ctx), why)
		return nil, errors.Join(inGoTerms{err}, n.Close())
	}
}

// Start is Open without the wait, for a caller that has something to serve in
// the meantime, such as "not ready". Until the node is ready, Check answers
// rescind.Unknown for tokens that it does not know to be revoked.
func Start(cfg Config) (*Node, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	n := &Node{
		cfg:       cfg,
		log:       cfg.Logger.With("component", "rescind", "node", cfg.Name),
		started:   steady(),
		inbox:     newInbox(),
		proposals: make(chan proposal, 1024),
		orders:    make(chan order),
		commits:   make(chan *gossip.Commit, 1),
		committed: make(chan error, 1),
		connected: make(chan struct{}, 1),
		vouched:   make(chan struct{}, 1),
		readers:   newReaders(),
		readyCh:   make(chan struct{}),
		stopped:   make(chan struct{}),
		failed:    make(chan struct{}),
		measured:  newMeasured(),
		uses:      uses{met: make(chan struct{}, 1)},
		stop:      stop,
	}
	n.alive, n.end = context.WithCancelCause(context.Background())
	n.policy.Store(cfg.policy())
	n.logKey()
	digestKey := keys.OfDigests(cfg.Key, cfg.Cluster)
	n.set = filter.New(filter.Options{Key: digestKey, Max: cfg.MaxRevocations, MaxBytes: cfg.MaxBytes, Loading: true})
	n.set.SetLegacyKey(keys.OfLegacyDigests(cfg.Key, cfg.Cluster))
	n.replica = replica.New(replica.Config{
		Set: n.set, Alive: n.alive, Ready: n.answersChecks, Staleness: n.staleness, Changed: n.events.recordChanged,
		MaxLifetime: cfg.MaxLifetime, Policy: cfg.policy().replicaPolicy(), StoreFailing: n.storeFailing,
	})
	if n.sealer, err = transport.NewRing(cfg.Cluster, sealKeys(cfg.transportKeys())); err != nil {
		stop()
		return nil, fmt.Errorf("prepare the encryption of cluster messages: %w", err)
	}
	if err := n.startEmbedded(); err != nil {
		stop()
		return nil, err
	}
	if err := n.openStore(keyCheckOf(digestKey)); err != nil {
		stop()
		return nil, errors.Join(err, n.closeTransports(context.Background()))
	}
	if err := n.startTransports(); err != nil {
		stop()
		return nil, errors.Join(err, n.closeTransports(context.Background()), n.store.Close())
	}
	if err := n.listenToFollowers(); err != nil {
		stop()
		return nil, errors.Join(err, n.closeTransports(context.Background()), n.store.Close())
	}
	n.running.Go(func() { n.run(ctx) })
	n.running.Go(func() { n.replica.Watches.Run(ctx) })
	n.running.Go(func() { n.reportDoubles(ctx) })
	return n, nil
}

// Check answers for a token whose signature and times have been verified. A
// token that is known to be revoked is Revoked, even while this node is not
// ready or stale. While most members contradict this machine's clock, nothing is
// Valid: its times were judged by that clock. Check does no I/O, waits for nothing and does not
// allocate, but to remember a client and key that come often. It keeps none of
// t's strings: they may lie in a buffer that is used again.
func (n *Node) Check(t rescind.Token) rescind.Verdict { return n.replica.Check(&t) }

// answersChecks reports whether the node is ready and its clock is not known to be wrong.
func (n *Node) answersChecks() bool { return n.ready.Load() && !n.clockOff.Load() }

// GossipAddr returns the address that gossip listens on, for others to join,
// or "" if gossip is off.
func (n *Node) GossipAddr() string {
	if n.gossip == nil {
		return ""
	}
	return n.gossip.Addr()
}

// NATSURL returns the URL of the embedded NATS server, or "" if there is none.
func (n *Node) NATSURL() string { return n.embeddedURL }

// Alive returns a context that ends when the node is closed or fails, when it no
// longer learns what is revoked: Check answers rescind.Unknown from then on, unless
// the token is known to be revoked, and every Watch ends. context.Cause says why:
// rescind.ErrClosed, or what Err returns.
func (n *Node) Alive() context.Context { return n.alive }

// MaxLifetime is Config.MaxLifetime: what may live longer than that could outlive its
// revocation. Constructors of package token ask for it.
func (n *Node) MaxLifetime() time.Duration { return n.cfg.MaxLifetime }

// Ready is closed when the node first answers checks. The channel stays closed if a running node of the first
// release later makes this node unready.
func (n *Node) Ready() <-chan struct{} { return n.readyCh }

// Failed is closed when the node can no longer keep revocations: its disk has
// failed, or the cluster knows a later epoch of its data folder. Err says
// why. It takes no more revocations then and is no longer ready; the process
// should end.
func (n *Node) Failed() <-chan struct{} { return n.failed }

// Err returns why the node failed, or nil.
func (n *Node) Err() error {
	select {
	case <-n.failed:
		return n.failure
	default:
		return nil
	}
}

func (n *Node) fail(err error) {
	n.failOnce.Do(func() {
		n.log.Error("the node has failed and accepts no more revocations", "error", err)
		n.failure = err
		close(n.failed)
		n.terminate(err)
	})
}

// terminate puts the node into its one terminal state. The first cause counts.
func (n *Node) terminate(cause error) {
	n.end(cause)
	n.ready.Store(false) // after alive has ended: becomeReady looks at it last
}

// handOver bounds how long Close waits for peers to take what they have not
// acknowledged yet.
const handOver = 2 * time.Second

// Close is Shutdown with a bound of five seconds.
func (n *Node) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), handOver+3*time.Second)
	defer cancel()
	return n.Shutdown(ctx)
}

// Shutdown refuses new revocations, waits up to two seconds for the peers to
// acknowledge what they have not yet, tells them that this node leaves, and
// releases everything. It may be called again, and then does nothing. After an
// error the node is closed all the same; nothing that was acknowledged is
// lost. What a closed node does not know to be revoked it calls rescind.Unknown.
func (n *Node) Shutdown(ctx context.Context) (err error) {
	n.shutdown.Do(func() {
		n.closing.Store(true)
		err = n.closeFollowers()
		n.awaitHandOver(ctx)
		n.terminate(rescind.ErrClosed)
		n.stop()
		n.running.Wait()
		err = errors.Join(err, n.closeTransports(ctx), n.store.Close())
	})
	return err
}

func (n *Node) awaitHandOver(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, handOver)
	defer cancel()
	poll := time.NewTicker(5 * time.Millisecond)
	defer poll.Stop()
	began := steady()
	if n.order(ctx, func(*gossip.Core) error { return nil }) != nil { // it publishes what it knows by now
		return
	}
	for !n.handedOver(began) {
		select {
		case <-poll.C:
		case <-n.failed:
			return
		case <-ctx.Done():
			n.log.Warn("leaving before every peer has acknowledged this node's revocations; they are on disk and will " +
				"replicate when the node returns")
			return
		}
	}
}
