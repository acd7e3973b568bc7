package compare

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/internal/testing/netfault"
)

// recoveryLimit is the longest wait for the nodes to catch up after the last logout. A NATS cluster has
// taken almost 20 s, and a shorter wait would count late logouts as lost.
const recoveryLimit = 40 * time.Second

// fleetFault is a failure that is injected while logouts go on.
type fleetFault struct {
	key, name string // These name the fault in figures and in tables.

	// victim returns the index of the server to kill. If victim is nil, the links of node 0 are cut instead.
	victim func(ctx context.Context, t *lossTrial) (int, error)
}

var (
	killServer = fleetFault{"kill", "a server is killed", func(_ context.Context, t *lossTrial) (int, error) {
		return t.busiestServer(), nil
	}}
	killLeader = fleetFault{"kill", "the leader is killed", func(ctx context.Context, t *lossTrial) (int, error) {
		return t.servers.leader(ctx)
	}}
	killReplica = fleetFault{"kill_replica", "another server is killed",
		func(ctx context.Context, t *lossTrial) (int, error) {
			leader, err := t.servers.leader(ctx)
			return (leader + 1) % len(t.servers.services), err
		}}
	cutConnection = fleetFault{"cut", "one node is cut off", nil}
)

// faultsOf returns the faults of a selected system.
func (b *fleetBench) faultsOf(key string) []fleetFault {
	for _, s := range b.selected {
		if s.key == key {
			return s.faults
		}
	}
	return nil
}

// measureLosses runs one trial for each fault of each system.
func (b *fleetBench) measureLosses(ctx context.Context) error {
	var steps report.Steps
	for _, s := range b.selected {
		for _, fault := range s.faults {
			steps.Add(s.name+": "+fault.name, func() error {
				return fixture.With("", func(f *fixture.Fixture) error { return b.measureLoss(ctx, f, s, fault) })
			})
		}
	}
	return steps.Run(ctx)
}

// measureLoss makes logouts for twice b.outage. The fault begins after a quarter of b.outage.
func (b *fleetBench) measureLoss(ctx context.Context, f *fixture.Fixture, s fleetSystem, fault fleetFault) error {
	t, err := startLossTrial(ctx, f, s, b.nodes[0], fault)
	if err != nil {
		return err
	}
	var calls []logoutCall
	ids := b.newIDs(b.rates[0], 2*b.outage)
	group, running := errgroup.WithContext(ctx)
	group.Go(func() (err error) {
		calls, err = makeLogouts(running, t.nodes, ids, b.rates[0], b.outage/2)
		return err
	})
	group.Go(func() error {
		measure.Sleep(running, b.outage/4)
		t.fail()
		measure.Sleep(running, b.outage)
		return t.repair(running)
	})
	if err := group.Wait(); err != nil {
		return err
	}
	probe := b.newIDs(1, 0)[0]
	if !awaitRecovery(ctx, t.nodes, calls, probe, b.outage) && ctx.Err() == nil {
		b.r.Doubt(fmt.Sprintf("%s, %s: the nodes had not recovered after %v, so more logouts may arrive later.",
			s.name, fault.name, recoveryLimit))
	}
	count, prefix := countLosses(calls, t.nodes), lossPrefix(s.key, fault)
	b.r.Set(prefix+"calls", float64(len(calls)))
	b.r.Set(prefix+"lost", float64(count.lost))
	b.r.Set(prefix+"failed", float64(count.failed))
	b.r.Set(prefix+"failed_but_delivered", float64(count.failedButDelivered))
	return nil
}

// lossTrial is a running system that is ready for one fault.
type lossTrial struct {
	servers *fleetServers
	nodes   []apiNode
	victim  *fixture.Service // the server to kill, or nil
	links   []*netfault.Link // the links to cut, from node 0 to each server
}

// startLossTrial starts a system with n nodes. Every node knows all servers, so that it can fail over.
func startLossTrial(
	ctx context.Context, f *fixture.Fixture, s fleetSystem, n int, fault fleetFault,
) (t *lossTrial, err error) {
	t = new(lossTrial)
	if t.servers, err = s.start(ctx, f); err != nil {
		return nil, err
	}
	first := t.servers.addrs
	if fault.victim == nil {
		if first, err = t.addLinks(f); err != nil {
			return nil, err
		}
	}
	t.nodes, err = t.servers.connectAll(ctx, n, func(i int) []string {
		if i == 0 {
			return first
		}
		return t.servers.addrs
	})
	if err != nil || fault.victim == nil {
		return t, err
	}
	victim, err := fault.victim(ctx, t)
	t.victim = t.servers.services[victim]
	return t, err
}

// addLinks starts a link to each server, and returns the links' addresses.
func (t *lossTrial) addLinks(f *fixture.Fixture) (addrs []string, err error) {
	for _, addr := range t.servers.addrs {
		link, err := netfault.NewLink(netfault.Config{To: addr})
		if err != nil {
			return nil, err
		}
		f.Defer(link.Close)
		t.links = append(t.links, link)
		addrs = append(addrs, link.Addr())
	}
	return addrs, nil
}

// busiestServer returns the index of the server to which the most nodes are connected.
func (t *lossTrial) busiestServer() int {
	connected := make([]int, len(t.servers.addrs))
	for _, node := range t.nodes {
		if i := slices.Index(t.servers.addrs, node.server()); i >= 0 {
			connected[i]++
		}
	}
	return slices.Index(connected, slices.Max(connected))
}

func (t *lossTrial) fail() {
	for _, link := range t.links {
		link.Break()
	}
	if t.victim != nil {
		t.victim.Crash()
	}
}

func (t *lossTrial) repair(ctx context.Context) error {
	for _, link := range t.links {
		link.Restore()
	}
	if t.victim != nil {
		return t.victim.Start(ctx)
	}
	return nil
}

// awaitRecovery waits until a new logout of the token probe has reached every node, which shows that all nodes are
// connected again. If logouts are still missing then, it waits until none has arrived for the duration quiet. It
// returns false if recoveryLimit passes first.
func awaitRecovery(ctx context.Context, nodes []apiNode, calls []logoutCall, probe string, quiet time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, recoveryLimit)
	defer cancel()
	for ctx.Err() == nil && !allRefuse(nodes, probe) { // a node that was not subscribed yet needs the probe again
		attempt, cancel := context.WithTimeout(ctx, time.Second)
		_ = nodes[len(nodes)-1].logout(attempt, probe) // only its arrival matters
		waitFor(attempt, quiet/4, func() bool { return allRefuse(nodes, probe) })
		cancel()
	}
	for ctx.Err() == nil {
		before := countLosses(calls, nodes)
		complete := before.lost == 0 && before.failedButDelivered == before.failed
		if complete || !waitFor(ctx, quiet, func() bool { return countLosses(calls, nodes) != before }) {
			break
		}
	}
	return ctx.Err() == nil
}

// lossCount is the outcome of a trial.
type lossCount struct {
	lost               int // acknowledged logouts whose token some node accepts
	failed             int // calls that returned an error
	failedButDelivered int // of those, the calls whose token every node refuses
}

func countLosses(calls []logoutCall, nodes []apiNode) (c lossCount) {
	for _, call := range calls {
		delivered := allRefuse(nodes, call.id)
		switch {
		case call.err == nil && !delivered:
			c.lost++
		case call.err != nil && delivered:
			c.failed++
			c.failedButDelivered++
		case call.err != nil:
			c.failed++
		}
	}
	return c
}

func allRefuse(nodes []apiNode, id string) bool {
	return !slices.ContainsFunc(nodes, func(n apiNode) bool { return !n.refuses(id) })
}
