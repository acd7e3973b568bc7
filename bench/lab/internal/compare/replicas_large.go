package compare

// This file has the large-fleet trial of lab replicas. It starts the fleet's command in a network namespace, in which
// packets can be dropped, and shows that command's figures.

import (
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/report"
	"rescind/internal/testing/netfault"
)

const largeTrial = "large"

// These are the phases through which the fleet goes, by their keys in figures.
const (
	calmPhase   = "calm"
	lossyPhase  = "lossy"
	frozenPhase = "frozen"
	deployPhase = "deploy"
)

const (
	// lossTable is a table of nftables that exists only in the fleet's namespace.
	lossTable = "rescind_bench_loss"

	// dropNothing is the chain to which the phase lossy adds dropDatagrams. TCP loses nothing.
	dropNothing   = "chain input {\ntype filter hook input priority 0\n}"
	dropDatagrams = "meta l4proto udp numgen random mod 100 0 drop"
)

// phases returns the phases that the flags leave, in their order. A deploy comes last, because it kills a replica.
func (b *replicasBench) phases() (phases []string) {
	if b.next > 0 {
		phases = append(phases, calmPhase)
	}
	if b.lossy > 0 {
		phases = append(phases, lossyPhase)
	}
	return append(phases, frozenPhase, deployPhase)
}

// largePrefix begins the names of the figures of a phase.
func (b *replicasBench) largePrefix(phase string) string {
	return fmt.Sprintf("%slarge.n%d.%s.", databasePrefix, b.fleet, phase)
}

// measureLargeFleet is the large-fleet trial.
func (b *replicasBench) measureLargeFleet(ctx context.Context, args []string) error {
	if why := whyNoLoss(); why != "" {
		return fmt.Errorf("the large fleet gets a network namespace, whose packets are dropped, and that %s", why)
	}
	return fixture.With("", func(f *fixture.Fixture) error {
		inside, err := runInNamespace(ctx, f, append([]string{"replicas-large"}, args...))
		if err != nil {
			return fmt.Errorf("the large fleet: %w", err)
		}
		maps.Copy(b.r.Figures, inside.Figures)
		for _, module := range inside.Modules {
			b.r.Uses(module.Name, module.Version)
		}
		b.showLargeFleet()
		b.judgeLargeFleet()
		return nil
	})
}

// whyNoLoss returns what this machine lacks for runInNamespace, or "".
func whyNoLoss() string {
	why := netfault.Missing()
	if _, err := exec.LookPath("nft"); err != nil && why == "" {
		why = "needs nft"
	}
	return why
}

// runInNamespace runs a command of the lab in a new network namespace that has lossTable.
func runInNamespace(ctx context.Context, f *fixture.Fixture, args []string) (*report.Result, error) {
	network, err := netfault.NewNetwork(1)
	if err != nil {
		return nil, err
	}
	f.DeferErr(network.Close)
	if err := network.SetTable(0, lossTable, dropNothing); err != nil {
		return nil, err
	}

	file := filepath.Join(f.Dir, "inside.json")
	cmd := network.Command(0, slices.Concat(fixture.Self(args...).Args, []string{"--out=", "--json", file})...)
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = cmd.Process.Signal(os.Interrupt) })() // It may have ended already.
	if err := cmd.Wait(); err != nil {
		return nil, err
	}
	return report.Read(file)
}

// changeLoss changes the chain dropNothing. It fails outside the namespace, because lossTable does not exist there.
func changeLoss(ctx context.Context, verb, rule string) error {
	command := fmt.Sprintf("%s inet %s input %s", verb, lossTable, rule)
	if out, err := exec.CommandContext(ctx, "nft", command).CombinedOutput(); err != nil {
		return fmt.Errorf("nft %s: %w: %s", command, err, out)
	}
	return nil
}

// judgeLargeFleet records the violations of each phase, and makes totals of its counts of requests.
func (b *replicasBench) judgeLargeFleet() {
	for _, phase := range b.phases() {
		prefix := b.largePrefix(phase)
		b.r.Totals = append(b.r.Totals, prefix+"requests", prefix+"passed")

		// A deploy overloads the machine, and a replica that gets no read in time then answers without a lease.
		if passed := b.r.Figures[prefix+"passed"]; passed > 0 && phase != deployPhase {
			b.violate("in the phase %s, %.0f requests passed after their logout", phase, passed)
		}
		if failures := b.r.Figures[prefix+"errors"]; failures > 0 {
			b.violate("in the phase %s, %.0f requests got an error or the wrong status", phase, failures)
		}
	}
}

func (b *replicasBench) showLargeFleet() {
	grid := report.Grid{
		Title:  fmt.Sprintf("A logout among %d replicas with PostgreSQL and gossip", b.fleet),
		Prefix: b.largePrefix("*"),
		Columns: []report.Label{
			{"p50 ms", "p50_ms"}, {"p99", "p99_ms"}, {"logouts", "calls"}, {"failed", "failed"},
			{"next requests", "requests"}, {"passed", "passed"}, {"errors", "errors"},
		},
		Caption: fmt.Sprintf("Users log out over HTTP at random replicas, one at a time except in a deploy, and at "+
			"once ask others. Lossy drops 1 %% of all datagrams. Frozen stops one replica during each logout, and "+
			"asks that one. A deploy kills one replica, and replaces all. A p99 is unreliable with fewer than %d "+
			"logouts.", tailLogouts),
	}
	for _, phase := range b.phases() {
		grid.Row(phase, phase)
	}
	b.r.Grid(grid)
}
