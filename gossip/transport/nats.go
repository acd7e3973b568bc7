package transport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"rescind/internal/base/retry"
	"rescind/internal/base/secret"
	"rescind/internal/base/telemetry"
	"rescind/internal/network/delivery"
	"rescind/internal/network/natsconn"
)

// NATSConfig configures a [NATS] transport.
type NATSConfig struct {
	secret.Redacted[*NATSConfig]

	// Cluster is the cluster's name, of 1 to 64 bytes. It is part of every subject.
	Cluster string

	// Group, if not empty, gives this node subjects that only the nodes of the same group share. Those subjects need no
	// further permission. Group may contain letters, digits, "-" and "_".
	Group string

	// URL is a comma-separated list of servers. It may be empty if InProcess is set.
	URL string

	// Login holds this node's credentials and TLS settings. When their files change, the transport reconnects as soon
	// as a server accepts them.
	Login natsconn.Login

	// Name identifies this node in the server's monitoring. It has at most 255 bytes.
	Name string

	// Node is this node's ID, which other members pass to Send to reach it.
	Node delivery.Node

	// InProcess, if not nil, is a server in this process, which is used instead of URL. See package embedded.
	InProcess nats.InProcessConnProvider

	// MaxPending limits the number of messages waiting for the handler. Further messages are dropped and counted. 0
	// means 8,192.
	MaxPending int

	// Handler receives the incoming messages. It is required.
	Handler delivery.Handler

	// Logger receives messages for operators. nil means slog.Default().
	Logger *slog.Logger

	// OnChange, if not nil, is called after the connection is established or lost. It is also called when the
	// transport's periodic test of its NATS subjects starts or stops failing. It must not close the transport.
	OnChange func()
}

func (c *NATSConfig) validate() error {
	if err := checkMembership(c.Cluster, c.Name, c.Handler); err != nil {
		return err
	}
	if c.URL == "" && c.InProcess == nil {
		return errors.New("nats.url is empty (in Go: cluster.Config.NATS.URL)")
	}
	return c.Login.Check(c.URL)
}

// NATS is a transport that uses core publish and subscribe on a NATS server, with one publish for each message. Its
// methods are safe for concurrent use.
type NATS struct {
	cfg    NATSConfig
	log    *slog.Logger
	dialer secret.Pointer[natsconn.Dialer]
	conn   connection
	all    string // the subject for broadcasts
	queue  chan publication
	queued atomic.Int64 // the total size in bytes of the messages in queue

	subsMu      sync.Mutex // subsMu guards the three fields below.
	subs        []*nats.Subscription
	lost        uint64 // the number of incoming messages dropped because the handler was slow; see NATS.overrun
	lostEarlier uint64 // the part of lost that earlier subscriptions dropped

	gate       gate
	counters   counters
	link       link
	logLimiter telemetry.LogLimiter
	probes     probes

	closing atomic.Bool
	once    sync.Once
	err     error // the result of Close
	stop    context.CancelFunc
	running sync.WaitGroup // waits for the goroutines that NewNATS starts
	ended   sync.WaitGroup // waits for the NATS client's goroutines that call this package
}

const (
	maxPublications      = 4096 // the capacity of the outgoing queue
	maxPublicationsBytes = 64 << 20

	// These limits apply to messages waiting for the handler. Beyond them, the NATS client drops messages.
	maxPending      = 8192
	maxPendingBytes = 64 << 20
)

// publication is an entry in the outgoing queue. If the field flushed is not nil, the entry is a marker without a
// message. The publishing goroutine closes that channel to signal that all earlier entries have been published.
type publication struct {
	subject string
	msg     []byte
	flushed chan struct{}
}

// connectWithin is how long NewNATS waits for the connection. A healthy server answers sooner, so a node's first
// messages are not dropped.
const connectWithin = 500 * time.Millisecond

// NewNATS starts the transport. It fails only for invalid settings. It waits up to half a second for a server, and the
// transport then keeps connecting in the background. Messages sent while there is no connection are dropped and
// counted. The caller must call Close.
func NewNATS(cfg NATSConfig) (*NATS, error) {
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("nats: %w", err)
	}
	dialer := &natsconn.Dialer{URL: cfg.URL, Login: cfg.Login, InProcess: cfg.InProcess}
	if err := dialer.Check(); err != nil {
		return nil, fmt.Errorf("nats: %s", natsconn.Redact(err.Error()))
	}
	cfg.URL, cfg.Login = "", natsconn.Login{} // Only the dialer keeps these, which may have a password or a key.

	ctx, stop := context.WithCancel(context.Background())
	n := &NATS{
		cfg: cfg, log: cmp.Or(cfg.Logger, slog.Default()), all: cfg.broadcastSubject(), dialer: secret.Hide(dialer),
		probes: probes{wake: make(chan struct{}, 1)},
		queue:  make(chan publication, maxPublications), stop: stop,
		logLimiter: telemetry.LogLimiter{Period: 5 * time.Second},
	}
	n.gate = gate{handler: cfg.Handler, counters: &n.counters}

	tried := make(chan struct{})
	n.running.Go(func() {
		if err := n.connect(ctx); err != nil {
			n.problem(nil, nil, err)
		}
		close(tried)
		n.runProbes(ctx)
	})
	n.running.Go(func() { n.publish(ctx) })
	renewal := natsconn.Renewal{
		IsWorking: n.isWorking, UseSubjects: n.useSubjects, OnFailure: n.counters.fail, Logger: n.log,
	}
	n.running.Go(func() { dialer.KeepRenewing(ctx, renewal) })

	retry.PauseUnless(ctx, connectWithin, tried)
	return n, nil
}

// Name returns "nats".
func (n *NATS) Name() string { return "nats" }

// Broadcast publishes msg to all other members. It never blocks. If the queue is full or there is no connection,
// the message is dropped and counted. The caller must not modify msg afterwards.
func (n *NATS) Broadcast(msg []byte) { n.enqueue(n.all, msg) }

// Send publishes msg to one member. It never blocks. It returns false if there is no connection, the message is too
// large for the server, or the queue is full. A true result does not mean that the member exists. The caller must
// not modify msg afterwards.
func (n *NATS) Send(to delivery.Node, msg []byte) bool {
	return n.enqueue(n.cfg.subjectOf(to), msg)
}

func (n *NATS) enqueue(subject string, msg []byte) bool {
	// Use the cached connection state, because asking the NATS client could block. The client holds its lock while it
	// writes to a socket that may be full.
	if n.closing.Load() || !sendable(msg) || !n.link.takes(len(msg)) {
		n.counters.drop(1)
		if n.link.up.Load() && len(msg) > 0 {
			n.counters.tooLarge.Add(1)
		}
		return false
	}
	if n.queued.Add(int64(len(msg))) <= maxPublicationsBytes {
		select {
		case n.queue <- publication{subject: subject, msg: msg}:
			return true
		default:
		}
	}
	n.queued.Add(-int64(len(msg)))
	n.counters.drop(1)
	return false
}

// publish publishes queued messages until ctx ends. The queue exists because nats.Conn.Publish may block.
func (n *NATS) publish(ctx context.Context) {
	for {
		select {
		case p := <-n.queue:
			n.publishOne(p)
		case <-ctx.Done():
			return
		}
	}
}

func (n *NATS) publishOne(p publication) {
	n.queued.Add(-int64(len(p.msg)))
	if p.flushed != nil {
		close(p.flushed)
		return
	}
	err := n.conn.Load().Publish(p.subject, p.msg)
	if err == nil {
		n.counters.sent(len(p.msg))
		return
	}
	n.counters.drop(1)
	if !errors.Is(err, nats.ErrReconnectBufExceeded) { // That error means "disconnected", which is already counted.
		n.counters.fail(err)
	}
}

// Limit returns the server's current size limit for a message in bytes, or 0 while there is no connection. The
// limit is the same for all members.
func (n *NATS) Limit(delivery.Node) int {
	if !n.link.up.Load() {
		return 0
	}
	return int(min(n.link.maxPayload.Load(), delivery.MaxMessage))
}

// Status returns the transport's condition.
func (n *NATS) Status() delivery.Status {
	s := delivery.Status{
		Name: n.Name(), Connected: n.isWorking(),
		Alone:   n.link.quiet() && n.probes.broken.Load() == nil && n.counters.receivedMessages.Load() == 0,
		Overrun: n.overrun(), Largest: n.Limit(0),
	}
	if server := n.link.server.Load(); server != nil {
		s.Address = *server
	}
	if why := n.link.login.Load(); why != nil {
		s.Refusal = *why
	}
	s.LoginsRefused = n.link.loginsRefused.Load()
	n.counters.fill(&s)
	return s
}
