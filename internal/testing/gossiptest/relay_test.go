package gossiptest

import (
	"slices"
	"testing"
	"time"

	"rescind/gossip"
	"rescind/internal/testing/fixtures"
)

// staggered starts nodes one after the other, so that their heartbeats are out of step.
func staggered(t *testing.T, opt Options, latency time.Duration) scenario {
	s := scenario{New(1, opt), t}
	s.latency = latency
	for i := range s.nodes {
		s.down(i)
		s.nodes[i].upAt = s.now + s.upTo(time.Second)
	}
	s.run(10*time.Second + 60*latency)
	return s
}

// copies returns the number of relayed messages for each direct heartbeat.
func (s scenario) copies() float64 {
	const beats = 20
	before, n := s.relayed, len(s.nodes)
	s.run(beats * gossip.HeartbeatEvery)
	return float64(s.relayed-before) / float64(beats*n*(n-1))
}

// Overload causes delay. If delay made members send more, the overload would reinforce itself.
func TestDelayIsNotAmplified(t *testing.T) {
	t.Parallel()
	for _, latency := range fixtures.Sample([]time.Duration{300}, []time.Duration{0, 20, 80, 120, 300, 1000}) {
		latency *= time.Millisecond
		t.Run(latency.String(), func(t *testing.T) {
			s := staggered(t, Options{Nodes: 10, Delay: latency / 10}, latency)
			if copies := s.copies(); copies > 0.02 {
				t.Errorf("after the start: %.2f copies for each heartbeat", copies)
			}
			s.bridge(never)
			s.run(3*time.Second + 4*latency)
			s.bridge(0)
			s.run(10*time.Second + 60*latency)
			if copies := s.copies(); copies > 0.02 {
				t.Errorf("after a partition: %.2f copies for each heartbeat", copies)
			}
		})
	}
}

// bridge separates the odd nodes from the even ones until the given time. Only n0 reaches all nodes.
func (s scenario) bridge(until time.Duration) {
	for i := 1; i < len(s.nodes); i += 2 {
		for j := 2; j < len(s.nodes); j += 2 {
			s.cut[[2]int{i, j}], s.cut[[2]int{j, i}] = until, until
		}
	}
}

// Relaying keeps the staleness bounds small for as long as the links are down.
func TestDetoursLast(t *testing.T) {
	t.Parallel()
	bridge := func(s scenario) { s.bridge(never) }
	pair := func(s scenario) { s.cut[[2]int{1, 2}], s.cut[[2]int{2, 1}] = never, never }
	trickle := func(s scenario) {
		for lag := tick; lag < 4*time.Second; lag += tick {
			s.lag = map[[2]int]time.Duration{{1, 2}: lag}
			s.run(10 * tick)
		}
	}
	for name, c := range map[string]struct {
		opt           Options
		cut           func(scenario)
		latency, most time.Duration
	}{
		"one third":                {Options{Nodes: 3}, pair, 0, 2 * time.Second},
		"many thirds":              {Options{Nodes: 7}, pair, 0, 2 * time.Second},
		"many thirds, far away":    {Options{Nodes: 7}, pair, 80 * time.Millisecond, 2 * time.Second},
		"one third, far away":      {Options{Nodes: 3}, pair, 80 * time.Millisecond, 2 * time.Second},
		"the direct way trickles":  {Options{Nodes: 3}, trickle, 0, 2 * time.Second},
		"copies are lost":          {Options{Nodes: 3, Loss: 0.05}, pair, 0, 3 * time.Second},
		"views take turns":         {Options{Nodes: 7, HeartbeatEntries: 3}, bridge, 0, 3 * time.Second},
		"more are missed than fit": {Options{Nodes: 21}, bridge, 0, 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			s := staggered(t, c.opt, c.latency)
			c.cut(s)
			s.run(4 * time.Second)
			var most time.Duration
			for range fixtures.Sample(100, 300) {
				s.run(50 * time.Millisecond)
				for _, n := range s.nodes {
					asOf, _ := n.core.Staleness(s.now)
					most = max(most, s.now-asOf)
				}
			}
			if t.Logf("the largest bound is %v", most); most > c.most {
				t.Errorf("want at most %v", c.most)
			}
		})
	}
}

// Overload also causes loss, which must not increase traffic either.
func TestLossIsNotAmplified(t *testing.T) {
	t.Parallel()
	s := staggered(t, Options{Nodes: 20, Loss: 0.3}, 0)
	if copies := s.copies(); copies > 0.1 {
		t.Errorf("%.2f copies for each heartbeat", copies)
	}
}

// A busy relay forwards a joining node's first heartbeat before other heartbeats.
func TestJoinerBehindABusyThird(t *testing.T) {
	t.Parallel()
	const joiner = 20
	s := scenario{New(1, Options{Nodes: joiner + 1}), t}
	s.down(joiner)
	s.run(2 * time.Second)
	s.bridge(never)
	s.run(3 * time.Second)
	s.up(joiner)
	s.run(gossip.HeartbeatEvery + 10*tick)
	if !slices.ContainsFunc(s.nodes[1].core.Members(s.now), func(m gossip.Member) bool { return m.Name == "n20" }) {
		t.Error("the far side has not heard it after one heartbeat")
	}
}

// Every reply arrives after its timeout, when the node has already asked another source.
func TestTransferFromSlowSources(t *testing.T) {
	t.Parallel()
	const joiner = 5
	s := scenario{New(1, Options{Nodes: joiner + 1}), t}
	s.down(joiner)
	s.wipe(joiner)
	s.run(2 * time.Second)
	s.writes(0, 40)
	s.run(time.Second)
	s.down(0)
	s.up(0) // Start a second epoch, so that the joining node needs a snapshot.
	s.run(2 * time.Second)
	s.latency = 600 * time.Millisecond
	s.up(joiner)
	s.run(12 * time.Second)
	if status := s.nodes[joiner].core.Status(); status.Downloading {
		t.Errorf("it has not ended: %+v", status.Transfer)
	}
	s.holdsAll(joiner)
}
