package compare

import (
	"context"
	"fmt"
	"runtime"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// delayTimeout limits a call, and the wait for its arrival at the last node. A logout that takes longer counts at this
// value.
const delayTimeout = 3 * time.Second

// logoutCall is the record of one logout.
type logoutCall struct {
	id            string
	due, returned time.Time
	err           error
}

// makeLogouts logs the tokens out on schedule. The nodes take turns, and each call may take up to delayTimeout.
func makeLogouts(ctx context.Context, nodes []localList, ids []string, rate int) ([]logoutCall, error) {
	calls := make([]logoutCall, len(ids))
	err := measure.OpenLoop(ctx, rate, len(ids), func(i int, due time.Time) {
		ctx, cancel := context.WithDeadline(ctx, due.Add(delayTimeout))
		defer cancel()
		err := nodes[i%len(nodes)].logout(ctx, ids[i])
		calls[i] = logoutCall{id: ids[i], due: due, returned: time.Now(), err: err}
	})
	return calls, err
}

// waitFor polls until ok returns true, the limit has passed or ctx ends.
func waitFor(ctx context.Context, limit time.Duration, ok func() bool) {
	for end := time.Now().Add(limit); !ok() && ctx.Err() == nil && time.Now().Before(end); {
		measure.Sleep(ctx, 5*time.Millisecond)
	}
}

// measureDelays runs the rounds. A system's servers and nodes run only during its own turn, so that they use no CPU
// time while another system is measured. The order of the systems rotates from round to round.
func (b *fleetBench) measureDelays(ctx context.Context) error {
	var steps report.Steps
	for round := range b.rounds {
		for _, nodes := range b.nodes {
			for turn := range b.selected {
				s := b.selected[(round+turn)%len(b.selected)]
				steps.Add(fmt.Sprintf("round %d of %d: %s, %d nodes", round+1, b.rounds, s.name, nodes), func() error {
					return fixture.With("", func(f *fixture.Fixture) error { return b.takeTurn(ctx, f, s, nodes) })
				})
			}
		}
	}
	return steps.Run(ctx)
}

// takeTurn measures one system with n nodes at each rate.
func (b *fleetBench) takeTurn(ctx context.Context, f *fixture.Fixture, s fleetSystem, n int) error {
	servers, err := s.start(ctx, f)
	if err != nil {
		return err
	}
	nodes, err := servers.connectAll(ctx, n)
	if err != nil {
		return err
	}

	// Servers do some work only once after their start.
	if _, err := deliver(ctx, nodes, b.newIDs(b.rates[0], b.duration*4/5), b.rates[0]); err != nil {
		return err
	}
	idle := idleCPU(ctx, b.duration/2, servers.cpu)

	for _, rate := range b.rates {
		if _, err := deliver(ctx, nodes, b.newIDs(rate, b.duration/5), rate); err != nil { // the warm-up
			return err
		}
		if err := b.measureWindow(ctx, servers, idle, nodes, rate, delayPrefix(s.key, n, rate)); err != nil {
			return err
		}
	}
	return nil
}

// deliver makes the logouts, and waits up to delayTimeout until they have reached every node.
func deliver(ctx context.Context, nodes []localList, ids []string, rate int) ([]logoutCall, error) {
	want := make([]int, len(nodes))
	for i, node := range nodes {
		want[i] = node.held() + len(ids)
	}
	calls, err := makeLogouts(ctx, nodes, ids, rate)
	done := 0
	waitFor(ctx, delayTimeout, func() bool {
		for done < len(nodes) && nodes[done].held() >= want[done] {
			done++
		}
		return done == len(nodes)
	})
	return calls, err
}

// measureWindow records one round of the figures whose names begin with prefix. CPU time counts from the first call
// until the last node holds the last logout, less what the servers use while idle.
func (b *fleetBench) measureWindow(
	ctx context.Context, servers *fleetServers, idle cpuUse, nodes []localList, rate int, prefix string,
) error {
	ids := b.newIDs(rate, b.duration)
	runtime.GC() // no system pays for another's garbage
	stopMeter := startCPUMeter(servers.cpu)
	calls, err := deliver(ctx, nodes, ids, rate)
	busy := stopMeter()
	if err != nil {
		return err
	}
	arrivals := make([][]time.Time, len(nodes))
	for i, node := range nodes {
		if arrivals[i], err = node.arrivals(ctx, ids); err != nil {
			return err
		}
	}
	d := delaysOf(calls, arrivals, delayTimeout)
	b.r.Sample(prefix+"p50_ms", report.Quantile(d.lastNode, 0.5))
	b.r.Sample(prefix+"p99_ms", report.Quantile(d.lastNode, 0.99))
	b.r.Sample(prefix+"acknowledged.p50_ms", report.Quantile(d.acknowledged, 0.5))
	b.r.Sample(prefix+"servers.logout_cpu_ms", busy.msAbove(idle)/float64(len(calls)))
	b.r.Sample(prefix+"servers.idle_cpu_ms_per_second", idle.msPerSecond())
	b.r.Figures[prefix+"late_or_failed"] += float64(d.lateOrFailed)
	return nil
}

// logoutDelays holds the delays of a window's logouts in milliseconds, counted from the time when each call was due.
type logoutDelays struct {
	lastNode     []float64
	acknowledged []float64
	lateOrFailed int // logouts that failed, or reached the timeout on either delay
}

// delaysOf evaluates a window. arrivals[node][i] is when call i arrived at a node, or zero if it never did.
func delaysOf(calls []logoutCall, arrivals [][]time.Time, timeout time.Duration) (d logoutDelays) {
	for i, call := range calls {
		var lastNode time.Duration
		for _, times := range arrivals {
			if times[i].IsZero() {
				lastNode = timeout
				break
			}
			lastNode = min(max(lastNode, times[i].Sub(call.due)), timeout)
		}
		acknowledged := min(call.returned.Sub(call.due), timeout)
		if call.err != nil {
			acknowledged = timeout
		}
		if max(lastNode, acknowledged) == timeout {
			d.lateOrFailed++
		}
		d.lastNode = append(d.lastNode, measure.Millis(lastNode))
		d.acknowledged = append(d.acknowledged, measure.Millis(acknowledged))
	}
	return d
}
