package compare

// This file has the trial of lab replicas in which packets are lost.

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/internal/testing/netfault"
)

const (
	lossyRate = 10 // logouts a second

	// lossyLead is planLead for a network that also loses the packets of a plan.
	lossyLead = time.Second

	// lossTable is a table of nftables that exists only in the namespaces of runInNamespace.
	lossTable = "rescind_bench_loss"

	// dropOnePercent drops packets on arrival, so that their senders get no error.
	dropOnePercent = "chain input {\ntype filter hook input priority 0\nnumgen random mod 100 0 drop\n}"
)

func (b *replicasBench) lossyReplicas() int { return min(20, slices.Max(b.sizes)) }

func (b *replicasBench) lossyPrefix() string {
	return fmt.Sprintf("replicas.lossy.n%d.", b.lossyReplicas())
}

// lossySystems returns the selected systems that take part. There are at most three, because they run at the same time.
func (b *replicasBench) lossySystems() []replicaSystem {
	return slices.DeleteFunc(slices.Clone(b.systems), func(s replicaSystem) bool {
		return s.key != recommended && s.key != "both" && s.key != "redis"
	})
}

// measureLossy runs [LossyReplicas] in a new network namespace whose loopback loses packets, and copies its figures.
func (b *replicasBench) measureLossy(ctx context.Context, f *fixture.Fixture, args []string) error {
	if why := whyNoLoss(); why != "" {
		b.r.Doubt("Left out: packet loss: " + why)
		return nil
	}
	stderr := new(bytes.Buffer)
	inside, err := runInNamespace(ctx, f, dropOnePercent, slices.Concat([]string{"replicas-lossy"}, args), stderr)
	if err != nil {
		return fmt.Errorf("%w: %s", err, stderr)
	}
	inside.Figures[lostFigure] += b.r.Figures[lostFigure]
	maps.Copy(b.r.Figures, inside.Figures)
	return nil
}

// whyNoLoss returns what this machine lacks for runInNamespace, or "".
func whyNoLoss() string {
	why := netfault.Missing()
	if _, err := exec.LookPath("nft"); err != nil && why == "" {
		why = "needs nft"
	}
	return why
}

// runInNamespace runs a command of bench in a new network namespace, in which lossTable has the given chains.
func runInNamespace(
	ctx context.Context, f *fixture.Fixture, chains string, args []string, stderr io.Writer,
) (*report.Result, error) {
	network, err := netfault.NewNetwork(1)
	if err != nil {
		return nil, err
	}
	f.DeferErr(network.Close)
	if err := network.SetTable(0, lossTable, chains); err != nil {
		return nil, err
	}
	file := filepath.Join(f.Dir, "inside.json")
	cmd := network.Command(0, slices.Concat(fixture.Self(args...).Args, []string{"--out=", "--json", file})...)
	cmd.Stderr = stderr
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = cmd.Process.Signal(os.Interrupt) })() // It may have ended already.
	if err := cmd.Wait(); err != nil {
		return nil, err
	}
	return report.Read(file)
}

// LossyReplicas is the part of lab replicas that runs inside the namespace, with the same flags. The trial is long
// and its load is light, so the systems run at the same time, and their logouts alternate.
func LossyReplicas(ctx context.Context, args []string, r *report.Result) error {
	b, err := newReplicasBench(ctx, args, r)
	if err != nil {
		return err
	}
	return fixture.With("", func(f *fixture.Fixture) error {
		systems := b.lossySystems()
		fleets := make([][]*replicaProcess, len(systems))
		for i, s := range systems {
			d, err := s.deploy(ctx, f, b.lossyReplicas())
			if err != nil {
				return err
			}
			fleets[i] = d.replicas
		}
		const gap = time.Second / lossyRate
		start := time.Now().Add(b.idle + lossyLead)
		plans, calls := make([][][]Logout, len(fleets)), make([][]logoutCall, len(fleets))
		for i, fleet := range fleets {
			plans[i] = b.plan(len(fleet), b.lossy, start.Add(time.Duration(i)*gap/time.Duration(len(fleets))), gap)
		}
		err := measure.Parallel(ctx, len(fleets), len(fleets), func(i int) (err error) {
			calls[i], err = carryOut(ctx, fleets[i], plans[i])
			return err
		})
		for i := 0; i < len(systems) && err == nil; i++ {
			err = b.recordDelays(ctx, systems[i], b.lossyPrefix()+systems[i].key+".", fleets[i], calls[i])
		}
		prefix := b.lossyPrefix()
		r.Ratio(prefix+"ratio_p99.redis", prefix+recommended+".p99_ms", prefix+"redis.p99_ms")
		r.Ratio(prefix+"both.ratio_p99.redis", prefix+"both.p99_ms", prefix+"redis.p99_ms")
		return err
	})
}
