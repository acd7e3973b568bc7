package propagation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/metrics"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/cluster"
	"rescind/gossip"
	"rescind/internal/testing/netfault"
)

// twoClocks measures the same revocations by their acknowledgements and by their first refusals.
func (p *localBench) twoClocks(ctx context.Context, transport string) error {
	s := newSubject(transport, p.nodes, p.Workload)
	s.load.AckAll = true
	if err := s.measure(ctx); err != nil {
		return err
	}
	showClocks(p.r, s.Rounds...)
	return nil
}

// measureRepair drops messages between the NATS server and one node, and measures the time from the call of Revoke
// until that node refuses the token. The repair should take at most two heartbeats and a round trip.
func (p *localBench) measureRepair(ctx context.Context) error {
	cfg := fixture.ClusterConfig{Transports: "nats", Nodes: p.nodes, Lossy: true}
	return fixture.WithCluster(ctx, cfg, func(c *fixture.Cluster) error {
		took := make([]float64, p.drops)
		for i := range took {
			called := time.Now()
			if err := loseOne(ctx, c.Link, c.Nodes, fmt.Sprint("dropped-", i)); err != nil {
				return err
			}
			took[i] = measure.Millis(time.Since(called))
		}
		p.r.Heading("Repairs and bursts")
		title := fmt.Sprintf("%d messages lost on purpose (two heartbeats are %v)", p.drops, 2*gossip.HeartbeatEvery)
		add := p.r.List(title, fmt.Sprintf("repair.nats.n%d.", p.nodes))
		add("until the refusal, p50, ms", "p50_ms", report.Median(took))
		add("at most, ms", "max_ms", slices.Max(took))
		all := report.FromValues("repaired after the next heartbeat has revealed the gap", took, 0, 0)
		p.r.Percentiles(report.Percentiles{Title: title, Unit: "ms", Distributions: []report.Distribution{all}})
		return nil
	})
}

// loseOne revokes a token and drops node 1's messages until all other nodes refuse the token. It returns when node 1
// refuses it too.
func loseOne(ctx context.Context, link *netfault.Link, nodes []*cluster.Node, id string) error {
	link.Back.Set(netfault.Drop)
	err := fixture.Revoke(ctx, nodes[0], id)
	for _, n := range nodes[2:] {
		if err == nil {
			err = measure.WaitUntil(ctx, func() bool { return refuses(n, id) })
		}
	}
	measure.Sleep(ctx, 2*time.Millisecond) // the server wrote to all at the same time
	if err != nil || refuses(nodes[1], id) {
		return cmp.Or(err, errors.New("a message that was to be lost has arrived"))
	}
	link.Restore()
	return measure.WaitUntil(ctx, func() bool { return refuses(nodes[1], id) })
}

func refuses(n *cluster.Node, id string) bool {
	return n.Check(rescind.Token{Issuer: fixture.Issuer, ID: id}) == rescind.Revoked
}

const burstRate = 20_000

// measureBurst revokes burstRate tokens a second over one transport while it samples the heap. Afterwards it checks
// every token on every node.
func (p *localBench) measureBurst(ctx context.Context, transport string) error {
	cfg := fixture.ClusterConfig{Transports: transport, Nodes: p.nodes}
	return fixture.WithCluster(ctx, cfg, func(c *fixture.Cluster) error {
		nodes := c.Nodes
		ctx, fail := context.WithCancelCause(ctx)
		defer fail(nil)
		n, before := int(burstRate*p.burst.Seconds()), measure.LiveHeap()
		var calls, done atomic.Int64
		var mostCalls measure.Peak[int64]
		var mostHeap [2]measure.Peak[int64] // while the first half of the calls returned, and the second
		heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
		defer measure.Every(20*time.Millisecond, func() {
			metrics.Read(heap)
			mostHeap[2*done.Load()/int64(n+1)].Observe(int64(heap[0].Value.Uint64()))
		})()
		began := time.Now()
		err := measure.OpenLoop(ctx, burstRate, n, func(i int, _ time.Time) {
			mostCalls.Observe(calls.Add(1))
			if err := fixture.Revoke(context.Background(), nodes[i%len(nodes)], strconv.Itoa(i)); err != nil {
				fail(err)
			}
			calls.Add(-1)
			done.Add(1)
		})
		if err := cmp.Or(context.Cause(ctx), err); err != nil {
			return err
		}
		took, lost, after := time.Since(began), p.missing(ctx, nodes, n), measure.LiveHeap()
		p.r.Figures["window.lost"] += lost
		title := fmt.Sprintf("A burst over %s: %d revocations, %d a second", kinds[transport].name, n, burstRate)
		add := p.r.List(title, fmt.Sprintf("burst.%s.n%d.", transport, p.nodes))
		add("acknowledged a second", "rate", float64(n)/took.Seconds())
		add("lost", "lost", lost)
		add("most calls at a time", "calls_max", float64(mostCalls.Get()))
		add("heap before, MB", "heap_before_mb", float64(before)/1e6)
		add("at most in the first half, MB", "heap_first_half_mb", float64(mostHeap[0].Get())/1e6)
		add("at most in the second half, MB", "heap_second_half_mb", float64(mostHeap[1].Get())/1e6)
		add("afterwards, MB", "heap_after_mb", float64(after)/1e6)
		add("bytes for each revocation and node", "bytes_per_entry", float64(after-before)/float64(n*p.nodes))
		return nil
	})
}

// missing counts, over all nodes, the tokens of a burst that are not refused in time.
func (p *localBench) missing(ctx context.Context, nodes []*cluster.Node, tokens int) (lost float64) {
	ctx, cancel := context.WithTimeout(ctx, p.Timeout)
	defer cancel()
	for _, n := range nodes {
		for i := range tokens {
			refused := func() bool { return refuses(n, strconv.Itoa(i)) }
			if !refused() && measure.WaitUntil(ctx, refused) != nil {
				lost++
			}
		}
	}
	return lost
}
