package stress

import (
	"fmt"
	"math/rand/v2"
	"time"

	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/gossip"
	"rescind/internal/testing/gossiptest"
)

// scale shows the propagation delay for each size, transport and loss, from real cores where the cluster is small
// enough, and from the model.
func scale(sizes []int, limit int, r *report.Result) {
	if len(sizes) == 0 {
		return
	}
	t := report.Table{Title: "Window in virtual time, in ms, and what a node sends at rest", Folded: true}
	t.Columns = []string{"nodes", "transport", "loss, %", "by", "each p50", "p99", "max", "last p50", "p99", "bytes/s"}
	x, y := report.Axis{Label: "Nodes", Log: true}, report.Axis{Label: "p99 to the last node", Unit: "ms", Log: true}
	byTransport := report.Lines{Title: "Window by the number of nodes, no loss", X: x, Y: y}
	byLoss := report.Lines{Title: "Window by the number of nodes, both transports, with loss", X: x, Y: y}
	row := func(n int, transport string, loss float64, by string, s gossiptest.Spreading) {
		name, p99 := fmt.Sprintf("scale.%s.n%d.loss%g.%s.", transport, n, loss, by), msAt(s.Last, 0.99)
		t.Row(n, transport, loss, by, r.Set(name+"p50_ms", msAt(s.Each, 0.5)),
			r.Set(name+"p99_ms", msAt(s.Each, 0.99)), r.Set(name+"max_ms", msAt(s.Each, 1)),
			msAt(s.Last, 0.5), r.Set(name+"last.p99_ms", p99), r.Set(name+"bytes_per_second", s.Bytes))
		if loss == 0 {
			byTransport.Add(transport+", "+by, float64(n), p99).Dashed = by == "cores"
		}
		if transport == "both" && by == "model" {
			byLoss.Add(fmt.Sprintf("%g %% lost", loss), float64(n), p99)
		}
	}
	for _, n := range sizes {
		for _, c := range spreadTransports {
			for _, loss := range []float64{0, 1, 10} { // percent
				spread := gossiptest.Spread{
					Nodes: n, Revocations: 100, Every: 20 * time.Millisecond,
					Gossip: c.gossip, NATS: c.nats, Network: gossiptest.LAN(loss / 100),
				}
				if n <= limit {
					row(n, c.name, loss, "cores", spread.Run(1))
				}
				row(n, c.name, loss, "model", modelSpread(spread))
			}
		}
	}
	lan := gossiptest.LAN(0)
	r.Heading("The window of large clusters")
	r.Notef("These delays come from the protocol and a modelled network (%+v), without busy processors. Small "+
		"clusters run real replication cores. Large ones use a formula that is checked against those cores.", lan)
	r.Lines(byTransport)
	r.Lines(byLoss)
	r.Table(t)
	r.Notef("With memberlist, the origin spends %v on sending to each node, so the delay to the last node grows with "+
		"the cluster. With NATS, the server does that work, at %v a node. A node's heartbeats go to all others, with "+
		"its views taking turns, so its traffic grows with the number of nodes: 0.1 MB/s at 30, 0.4 at 100, 4 at "+
		"1,000. The cluster's traffic grows with the square of that number. A node tracks at most 1,000 others, and "+
		"the rows beyond that show the costs which this limit prevents. At any size, the next heartbeat of any node "+
		"(each sends one every %v) reveals a lost message, which is requested %v later.",
		lan.SendCost, lan.FanCost, gossip.HeartbeatEvery, repairAfter)
}

var spreadTransports = []struct {
	name         string
	gossip, nats bool
}{{"memberlist", true, false}, {"nats", false, true}, {"both", true, true}}

func msAt(values []time.Duration, q float64) float64 {
	return measure.Millis(report.Quantile(values, q).Truncate(time.Microsecond))
}

// modelSpread takes these values from the core: message lengths in bytes, and the delay before a gap is repaired.
const (
	viewBytes      = 31
	heartbeatBytes = 60
	heartbeatViews = 30
	repairAfter    = 20 * time.Millisecond
	retryFirst     = 100 * time.Millisecond
)

// modelSpread models the core with one formula. The batch goes directly to all nodes. A node that misses it notices the
// gap at the next heartbeat that covers the origin, waits briefly, and repeats its request until the answer arrives.
func modelSpread(s gossiptest.Spread) (out gossiptest.Spreading) {
	rng := rand.New(rand.NewPCG(uint64(s.Nodes), 1))
	for range s.Revocations {
		last := time.Duration(0)
		for i := range s.Nodes - 1 {
			window, arrives := arrival(s, rng, i)
			if s.Network.Loss > 0 {
				if repair := repaired(s, rng); !arrives || repair < window {
					window = repair
				}
			}
			out.Each = append(out.Each, window)
			last = max(last, window)
		}
		out.Last = append(out.Last, last)
	}
	heartbeat := float64(heartbeatBytes + viewBytes*(1+min(s.Nodes-1, heartbeatViews)))
	rate := 1 / gossip.HeartbeatEvery.Seconds()
	if s.Gossip {
		out.Bytes += heartbeat * rate * float64(s.Nodes-1)
	}
	if s.NATS {
		out.Bytes += heartbeat * rate
	}
	return out
}

// arrival draws the time at which a broadcast reaches the i-th other node by the fastest transport, or that every
// transport loses it.
func arrival(s gossiptest.Spread, rng *rand.Rand, i int) (after time.Duration, arrives bool) {
	if s.Gossip {
		after, arrives = s.Network.Datagram(rng, i)
	}
	if s.NATS {
		if by := s.Network.Published(rng, i); !arrives || by < after {
			after, arrives = by, true
		}
	}
	return after, arrives
}

// repaired returns a random time at which a node has recovered a lost message. In each heartbeat interval, the node
// gets one report on the origin from each other member, but at most heartbeatViews reports.
func repaired(s gossiptest.Spread, rng *rand.Rand) time.Duration {
	speaking := float64(min(s.Nodes-1, heartbeatViews))
	at := repairAfter
	for arrives := false; !arrives; {
		at += time.Duration(rng.ExpFloat64() * float64(gossip.HeartbeatEvery) / speaking)
		var after time.Duration
		if after, arrives = arrival(s, rng, 0); arrives {
			at += after
		}
	}
	for wait := retryFirst; ; wait *= 2 {
		there, asked := arrival(s, rng, 0)
		back, answered := arrival(s, rng, 0)
		if asked && answered {
			return at + there + back
		}
		at += wait
	}
}
