package propagation

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/cluster"
)

// Workload describes the revocations with which a propagation delay is measured.
type Workload struct {
	Rate     int // per second, on one node after the other
	Duration time.Duration
	WarmUp   time.Duration
	Timeout  time.Duration // when a sample counts as lost
	Rounds   int
	Scopes   ScopeMix
	IDBytes  int  // length of the identifiers
	AckAll   bool // every revocation waits until all nodes hold it durably
}

// Flags adds the flags of a load.
func (l *Workload) Flags(fs *flag.FlagSet) {
	fs.IntVar(&l.Rate, "rate", 200, "revocations per second in all")
	fs.DurationVar(&l.Duration, "duration", 5*time.Second, "how long to measure, each round")
	fs.DurationVar(&l.WarmUp, "warm-up", time.Second, "how long to revoke before measuring")
	fs.DurationVar(&l.Timeout, "time-out", 10*time.Second, "when a revocation that has not arrived counts as lost")
	fs.IntVar(&l.Rounds, "rounds", 5, "rounds; the tables show the median of each figure")
}

// Validate rejects flag values with which nothing can be measured.
func (l Workload) Validate() error {
	switch {
	case l.Rate < 1 || l.Rate > 100_000:
		return errors.New("--rate must be from 1 to 100,000")
	case l.Rounds < 1:
		return errors.New("--rounds must be at least 1")
	case l.Duration <= 0:
		return errors.New("--duration must be above 0")
	case l.Timeout <= 0:
		return errors.New("--time-out must be above 0")
	case l.WarmUp < 0:
		return errors.New("--warm-up must not be negative")
	}
	return nil
}

// Count returns how many revocations there are in d, at least one.
func (l Workload) Count(d time.Duration) int { return max(1, int(float64(l.Rate)*d.Seconds())) }

// Measure starts a fresh cluster, warms it up and calls Revoke.
func (l Workload) Measure(ctx context.Context, fresh fixture.ClusterConfig) (c *Round, err error) {
	err = fixture.WithCluster(ctx, fresh, func(started *fixture.Cluster) error {
		if _, err = l.Revoke(ctx, started.Nodes, l.WarmUp); err == nil {
			c, err = l.Revoke(ctx, started.Nodes, l.Duration)
		}
		return err
	})
	return c, err
}

// Revoke revokes tokens for d, and measures the time from each call until every other node refuses the token.
//
// Each node reports the refusal through a watch, because polling every few microseconds would use much of a CPU. A
// check then confirms the report. This adds one goroutine switch to the delay.
func (l Workload) Revoke(ctx context.Context, nodes []*cluster.Node, d time.Duration) (*Round, error) {
	c := NewRound(l.Count(d), len(nodes), len(nodes), l.Timeout)
	var names []string
	for _, n := range nodes {
		names = append(names, n.Status().Name)
	}
	ack, ackTimeout := rescind.AckLocal, time.Minute
	if l.AckAll {
		ack, ackTimeout = rescind.AckAll, l.Timeout
		c.Acked = NewRound(len(c.Trips), len(nodes), len(nodes), l.Timeout)
	}
	stops := make([][]func(), len(c.Trips))
	c.countFirsts(nodes, -1)
	err := c.Run(ctx, l.Rate, func(i, from int) error {
		t := l.token()
		for to, n := range nodes {
			if to != from {
				stops[i] = append(stops[i], n.WatchToken(t, func() {
					if n.Check(t) == rescind.Revoked { // else it counts as lost
						c.Arrive(i, to)
					}
				}))
			}
		}
		ctx, cancel := context.WithTimeout(ctx, ackTimeout)
		defer cancel()
		c.Call(i)
		receipt, err := nodes[from].Revoke(ctx, rescind.Revocation{Key: l.Scopes.Key(i, t)}, ack)
		// A missing acknowledgement counts as a lost arrival.
		if l.AckAll && (err == nil || errors.Is(err, rescind.ErrUnconfirmed)) {
			c.Acked.Receipt(i, receipt, names)
			return nil
		}
		return err
	})
	c.countFirsts(nodes, +1)
	for _, stop := range slices.Concat(stops...) {
		stop()
	}
	return c, err
}

func (c *Round) countFirsts(nodes []*cluster.Node, sign float64) {
	for _, n := range nodes {
		counters := n.Status().Counters
		c.FirstBy[0] += sign * float64(counters.FirstByGossip)
		c.FirstBy[1] += sign * float64(counters.FirstByNATS)
	}
}

// tokenCounter numbers the tokens of this process, so that no two rounds on a cluster revoke the same token.
var tokenCounter atomic.Uint64

// token returns a new token whose identifiers are at least IDBytes long.
func (l Workload) token() rescind.Token {
	id := fmt.Sprintf("%0*d", l.IDBytes, tokenCounter.Add(1))
	return rescind.Token{Issuer: fixture.Issuer, ID: id, Session: id, Subject: id}
}
