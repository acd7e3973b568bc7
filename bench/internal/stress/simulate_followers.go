package stress

import (
	"context"
	"fmt"
	"slices"
	"time"

	"rescind/bench/internal/report"
)

// watched is how long windows and traffic are recorded.
const watched = 2 * time.Second

// followers shows what a fleet of the given size costs each kind of node, how stale each node is, and what happens when
// many join at once or a parent dies.
func followers(ctx context.Context, number, perSecond int, r *report.Result) error {
	f := newFleet(number)
	relays := slices.Clone(f.nodes)
	if _, err := f.settled(relays); err != nil {
		return fmt.Errorf("relays: %w", err)
	}
	for range number {
		f.add(f.relays, 2)
	}
	leaves := f.nodes[len(relays):]
	joined, err := f.settled(leaves)
	if err != nil {
		return err
	}
	f.run(2 * time.Second)

	f.watched = true
	behind := [3][]time.Duration{}
	for range watched / (100 * time.Millisecond) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		for i := range perSecond / 10 {
			f.at(f.now+time.Duration(i)*time.Second/time.Duration(perSecond), f.revoke)
		}
		f.run(100 * time.Millisecond)
		for i, n := range f.nodes {
			if bound, known := n.child.Staleness(f.clock()); known && (n.depth == 1 || i%max(1, number/200) == 0) {
				behind[n.depth] = append(behind[n.depth], bound)
			}
		}
	}
	f.watched = false
	enterTier(r, "member", nil, f.members, nil)
	enterTier(r, "relay", relays, f.relays, behind[1])
	enterTier(r, "leaf", leaves, nil, behind[2])
	r.Grid(report.Grid{
		Title:  fmt.Sprintf("%d followers, %d relays, %d members, %d/s", number, len(relays), fleetMembers, perSecond),
		Prefix: "sim.followers.*.",
		Rows:   []report.Label{{"member", "member"}, {"relay", "relay"}, {"leaf", "leaf"}},
		Columns: []report.Label{
			{"messages/s", "messages_per_second"}, {"kB/s", "kilobytes_per_second"},
			{"window p50, ms", "window.p50_ms"}, {"p99", "window.p99_ms"},
			{"behind p50, ms", "behind.p50_ms"}, {"max", "behind.max_ms"},
		},
	})

	f.stop(f.relays[0])
	relayLost, err := f.settled(leaves)
	if err != nil {
		return fmt.Errorf("after a relay died: %w", err)
	}
	f.stop(f.members[0])
	memberLost, err := f.settled(relays[1:])
	if err != nil {
		return fmt.Errorf("after a member died: %w", err)
	}
	r.Set("sim.followers.joined_ms", float64(joined.Milliseconds()))
	r.Set("sim.followers.relay_lost_ms", float64(relayLost.Milliseconds()))
	r.Set("sim.followers.member_lost_ms", float64(memberLost.Milliseconds()))
	r.Notef("All came at once, with %d revocations to load, and the last was ready after %v. When a relay died, all "+
		"its followers had another one after %v; when a member died, all its relays after %v (both without the 1.25 "+
		"s that it takes to notice an unreachable machine). What a member costs another member is not included.",
		fleetLive, joined, relayLost+noticed, memberLost+noticed)
	return nil
}

// enterTier records the figures of one tier: members, relays or leaves. Its traffic includes both the connections to
// parents and those to children.
func enterTier(r *report.Result, who string, nodes []*follower, stations []*station, behind []time.Duration) {
	var windows []time.Duration
	var sum traffic
	for _, n := range nodes {
		windows = append(windows, n.windows...)
		sum.add(n.traffic)
	}
	for _, s := range stations {
		sum.add(s.traffic)
	}
	name, many := "sim.followers."+who+".", float64(max(len(nodes), len(stations)))*watched.Seconds()
	r.Set(name+"messages_per_second", float64(sum.frames)/many)
	r.Set(name+"kilobytes_per_second", float64(sum.bytes)/1000/many)
	if len(nodes) > 0 {
		r.Set(name+"window.p50_ms", msAt(windows, 0.5))
		r.Set(name+"window.p99_ms", msAt(windows, 0.99))
		r.Set(name+"behind.p50_ms", msAt(behind, 0.5))
		r.Set(name+"behind.max_ms", msAt(behind, 1))
	}
}

func (t *traffic) add(more traffic) {
	t.frames += more.frames
	t.bytes += more.bytes
}
