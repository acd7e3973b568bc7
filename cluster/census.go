package cluster

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"rescind/gossip"
	"rescind/gossip/transport"
	"rescind/internal/retry"
	"rescind/internal/telemetry"
)

// censusTaker asks the transports whether a node is running whose heartbeats do not arrive; see
// gossip.Core.WantsCensus. A census blocks on DNS lookups and connections, so censusTaker has a goroutine of its own.
// That goroutine is idle unless the core wants a census.
type censusTaker struct {
	network *network
	log     *slog.Logger
	wake    chan struct{} // This channel signals a new request. Its capacity is 1.

	mu      sync.Mutex // This mutex guards the fields below.
	request *census    // The census to take next, or nil.
	result  *census    // The finished census that the core has not seen yet, or nil.
	lastErr error      // The error of the last finished census.
}

// census is a request for a census, and later its result.
type census struct {
	askedAt time.Duration
	heard   []transport.Node
	hasList bool
	err     error
}

func newCensusTaker(n *network, log *slog.Logger) *censusTaker {
	return &censusTaker{network: n, log: log, wake: make(chan struct{}, 1)}
}

// exchange gives the core the latest result, and requests the next census if the core wants one. It returns the reason
// why the transports currently prove nothing, or nil. Only the loop calls exchange.
func (t *censusTaker) exchange(core *gossip.Core, now time.Duration) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.result != nil {
		core.ObserveCensus(t.result.askedAt, t.result.err == nil)
	}
	t.request, t.result = nil, nil
	heard, wanted := core.WantsCensus(now)
	if !wanted {
		return nil
	}
	t.request = &census{askedAt: now, hasList: core.ListStart() != 0}
	for _, o := range heard {
		t.request.heard = append(t.request.heard, transport.Node(o))
	}
	signal(t.wake)
	if err := t.network.knownObstacle(); err != nil {
		core.ObserveCensus(now, false)
		return err
	}
	return t.lastErr
}

// run takes the requested censuses, at most one in gossip.CensusEvery, until ctx ends. It calls finished after each.
func (t *censusTaker) run(ctx context.Context, finished func()) {
	for failures := 0; ; {
		select {
		case <-t.wake:
		case <-ctx.Done():
			return
		}
		began, c := steady(), t.takeRequest()
		if c == nil {
			continue
		}
		if c.err = t.network.takeCensus(ctx, c.heard); c.err == nil {
			failures = 0
		} else if failures++; failures > 1 && telemetry.ShouldLog(failures) && ctx.Err() == nil {
			t.logFailure(c) // One failure is normal: a census fails when it discovers a peer.
		}
		t.mu.Lock()
		t.result, t.lastErr = c, c.err
		t.mu.Unlock()
		finished()
		retry.Pause(ctx, began+gossip.CensusEvery-steady())
	}
}

func (t *censusTaker) takeRequest() (c *census) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c, t.request = t.request, nil
	return c
}

func (t *censusTaker) logFailure(c *census) {
	switch {
	case !c.hasList:
		t.log.Warn("not ready: a replica that holds the revocation list may exist, but none has been reached",
			"error", c.err)
	case len(c.heard) == 0:
		t.log.Warn("logouts cannot be confirmed: other replicas may exist, but none can be reached", "error", c.err)
	}
}

// takeCensus returns nil if every transport works, and shows no node other than those whose heartbeats arrive.
func (n *network) takeCensus(ctx context.Context, heard []transport.Node) error {
	errs := make([]error, len(n.transports))
	var running sync.WaitGroup
	for i, t := range n.transports {
		running.Go(func() { errs[i] = t.Census(ctx, heard) })
	}
	running.Wait()
	return errors.Join(append(errs, n.knownObstacle())...)
}

// obstacleFor is how long a node that this node cannot understand counts as running after its last message.
const obstacleFor = 5 * time.Second

// knownObstacle returns an error if the network already knows that a census would prove nothing. It does no I/O.
func (n *network) knownObstacle() error {
	if last := time.Duration(n.lastOtherVersion.Load()); last > 0 && steady()-last < obstacleFor {
		return errors.New("a node with another protocol version is running")
	}
	if time.Since(time.Unix(0, n.lastForeignKey.Load())) < obstacleFor {
		return errors.New("a node with another cluster key is running")
	}
	if n.nats != nil && !n.nats.Status().Connected {
		return errors.New("there is no working connection to a NATS server")
	}
	return nil
}
