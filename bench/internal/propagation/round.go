package propagation

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"rescind"
	"rescind/bench/internal/measure"
)

// Round records when each message of one round arrived at each node. Its methods are safe for concurrent use, and its
// fields may be read once Run has returned.
type Round struct {
	Timeout time.Duration
	Trips   []Trip
	FirstBy [2]float64 // how many arrivals memberlist and NATS brought first
	Acked   *Round     // with Workload.AckAll, the same revocations timed by their acknowledgements

	mu   sync.Mutex // guards Trips and left during Run
	left int        // arrivals that are still awaited
}

// Trip is the record of one message.
type Trip struct {
	From        int
	Due, Called time.Time
	Took        []time.Duration // from Called, by node; 0: it never arrived there
}

// NewRound returns a round of n messages. The first origins nodes take turns sending, and every other node is expected
// to receive each message.
func NewRound(n, origins, nodes int, timeout time.Duration) *Round {
	c := &Round{Timeout: timeout, Trips: make([]Trip, n), left: n * (nodes - 1)}
	for i := range c.Trips {
		c.Trips[i] = Trip{From: i % origins, Took: make([]time.Duration, nodes)}
	}
	return c
}

// Run calls send for each message in an open loop, and then waits until all messages have arrived or Timeout has
// passed. Later arrivals are ignored. The first error of send ends the round.
func (c *Round) Run(ctx context.Context, rate int, send func(i, from int) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	err := measure.OpenLoop(ctx, rate, len(c.Trips), func(i int, due time.Time) {
		if err := send(i, c.Trips[i].From); err != nil {
			fail(err)
		}
		c.Trips[i].Due = due
	})
	for end := time.Now().Add(c.Timeout); c.awaits(ctx.Err() == nil && time.Now().Before(end)); {
		measure.Sleep(ctx, 5*time.Millisecond)
	}
	return cmp.Or(context.Cause(ctx), err)
}

// awaits reports whether an arrival is still expected. Once keepWaiting has been false, no arrival is expected or
// recorded.
func (c *Round) awaits(keepWaiting bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !keepWaiting {
		c.left = 0
	}
	return c.left > 0
}

// Call records that message i is sent now.
func (c *Round) Call(i int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.Trips[i].Called = time.Now()
}

// Arrive records that message i has reached a node now.
func (c *Round) Arrive(i, to int) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recordLocked(i, to, now.Sub(c.Trips[i].Called))
}

// Receipt records the acknowledgements of message i as arrivals. names has the name of each node by its index.
func (c *Round) Receipt(i int, r rescind.Receipt, names []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, a := range r.Acknowledged {
		if to := slices.Index(names, a.Node); to >= 0 {
			c.recordLocked(i, to, a.After)
		}
	}
}

func (c *Round) recordLocked(i, to int, took time.Duration) {
	t := &c.Trips[i]
	inTime := c.left > 0 && took <= c.Timeout
	if inTime && to != t.From && t.Took[to] == 0 {
		t.Took[to] = max(took, 1)
		c.left--
	}
}
