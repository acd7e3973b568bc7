package simulate

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"rescind/bench/internal/report"
)

// followers shows what a fleet of so many nodes costs whom, how far each is behind, and
// what happens when many come at once, or one that is followed dies.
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

	const watched = 2 * time.Second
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
	title := fmt.Sprintf(
		"%d followers behind %d relays of %d members, %d revocations a second",
		number,
		len(relays),
		fleetMembers,
		perSecond,
	)
	fmt.Printf("\n%s, in virtual time.\n\n", title)
	t := tabwriter.NewWriter(os.Stdout, 0, 8, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(t, "who\twindow p50, ms\tp99\tbehind p50, ms\tmax\tmessages/s\tkB/s\t")
	shown := report.Table{
		Title:   title,
		Columns: []string{"who", "window p50, ms", "p99", "behind p50, ms", "max", "messages/s", "kB/s"},
	}
	row := func(who string, nodes []*follower, stations []*station, behind []time.Duration) {
		var windows []time.Duration
		var sum traffic
		for _, n := range nodes {
			windows = append(windows, n.windows...)
			sum.add(n.traffic)
		}
		for _, s := range stations {
			sum.add(s.traffic)
		}
		many := float64(max(len(nodes), len(stations))) * watched.Seconds()
		cells := []any{who}
		for _, c := range []struct {
			figure, format string
			value          float64
			of             bool // it has a meaning for these nodes
		}{
			{"window.p50_ms", "%.2f", msAt(windows, 0.5), len(nodes) > 0},
			{"window.p99_ms", "%.2f", msAt(windows, 0.99), len(nodes) > 0},
			{"behind.p50_ms", "%.0f", msAt(behind, 0.5), len(nodes) > 0},
			{"behind.max_ms", "%.0f", msAt(behind, 1), len(nodes) > 0},
			{"messages_per_second", "%.0f", float64(sum.frames) / many, true},
			{"kilobytes_per_second", "%.1f", float64(sum.bytes) / 1000 / many, true},
		} {
			if !c.of {
				cells = append(cells, "")
				continue
			}
			cells = append(cells, fmt.Sprintf(c.format, c.value))
			r.Set("sim.followers."+who+"."+c.figure, c.value)
		}
		fmt.Fprintf(t, strings.Repeat("%s\t", len(cells))+"\n", cells...)
		shown.Row(cells...)
	}
	row("member", nil, f.members, nil)
	row("relay", relays, f.relays, behind[1])
	row("leaf", leaves, nil, behind[2])
	t.Flush()
	r.Table(shown)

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
	how := fmt.Sprintf(
		`All %d came at once, with %d revocations to load, and the last was ready after %v. When a relay died, all its followers had another one
after %v; when a member died, all its relays after %v (both without what it takes to notice a machine that is silent, 1.25 s). What a member costs another member is not in here.
`,
		number,
		fleetLive,
		joined,
		relayLost+noticed,
		memberLost+noticed,
	)
	r.Note(how)
	fmt.Printf("\n%s", how)
	return nil
}

func (t *traffic) add(more traffic) {
	t.frames += more.frames
	t.bytes += more.bytes
}
