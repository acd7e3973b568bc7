package compare

import (
	"context"
	"fmt"
	"iter"
	"math/rand/v2"
	"sync"
	"time"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
)

// embeddedNode is the list of an API server that embeds a member or a follower.
type embeddedNode struct {
	node interface {
		Revoke(context.Context, rescind.Revocation, rescind.Ack) (rescind.Receipt, error)
		Digest(rescind.Key) rescind.Digest
	}
	ack   rescind.Ack
	count func() int // count returns the number of tokens that node refuses.

	// before is the count at the start of the watch. With a database, the list may hold a record of Rescind's own.
	before int

	mu      sync.Mutex // guards the fields below
	log     []arrival
	dropped int // events that the watch lost
}

// arrival is an event of a node's watch. Its digest is zero unless it reports a revocation.
type arrival struct {
	digest rescind.Digest
	at     time.Time
	lost   int
}

// watchPause is the shortest pause between two batches of a node's events. The longest is twice as long.
const watchPause = 75 * time.Millisecond

// recordArrivals logs in n when each revocation takes effect, until f stops. An API server needs no watch, so this
// should cost as little as possible: each event carries its time, and events collect in the watch's buffer of 1,024
// instead of waking the reader one by one. The pauses are random, so that the nodes do not all wake at once.
func recordArrivals[E any](
	ctx context.Context, f *fixture.Fixture, n *embeddedNode, watch func(context.Context) iter.Seq[E],
	convert func(E) arrival,
) {
	ctx, stop := context.WithCancel(ctx)
	events := watch(ctx)
	n.before = n.held()
	var recording sync.WaitGroup
	recording.Go(func() {
		var woke time.Time
		for e := range events {
			a := convert(e)
			n.add(a)
			if a.at.After(woke) {
				measure.Sleep(ctx, watchPause+rand.N(watchPause)) // #nosec G404 -- it only spreads the load
				woke = time.Now()
			}
		}
	})
	f.Defer(recording.Wait)
	f.Defer(stop)
}

func (n *embeddedNode) add(a arrival) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.dropped += a.lost
	if a.digest != (rescind.Digest{}) {
		n.log = append(n.log, a)
	}
}

func tokenKey(id string) rescind.Key {
	return rescind.Key{Scope: rescind.ScopeJTI, Issuer: fixture.Issuer, ID: id}
}

func (n *embeddedNode) logout(ctx context.Context, id string) error {
	revocation := rescind.Revocation{Key: tokenKey(id), ExpiresAt: time.Now().Add(fixture.TokenLifetime)}
	_, err := n.node.Revoke(ctx, revocation, n.ack)
	return err
}

func (n *embeddedNode) held() int { return n.count() }

func (n *embeddedNode) arrivals(ctx context.Context, ids []string) ([]time.Time, error) {
	held := n.held()
	err := measure.WaitUntil(ctx, func() bool { // until the log has caught up
		n.mu.Lock()
		defer n.mu.Unlock()
		return n.before+len(n.log)+n.dropped >= held
	})
	if err != nil {
		return nil, fmt.Errorf("wait for a node's events: %w", err)
	}
	since, err := n.arrivalTimes()
	if err != nil {
		return nil, err
	}
	times := make([]time.Time, len(ids))
	for i, id := range ids {
		times[i] = since[n.node.Digest(tokenKey(id))]
	}
	return times, nil
}

// arrivalTimes returns when each revocation first took effect. It fails if the watch has ever dropped an event.
func (n *embeddedNode) arrivalTimes() (map[rescind.Digest]time.Time, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.dropped > 0 {
		return nil, fmt.Errorf("the benchmark missed %d arrivals at a node; lower --rates", n.dropped)
	}
	since := make(map[rescind.Digest]time.Time, len(n.log))
	for _, a := range n.log {
		if _, known := since[a.digest]; !known {
			since[a.digest] = a.at
		}
	}
	return since, nil
}
