package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/internal/testing/proc"
)

// seeds is the number of nodes that the others join, as in a deployment.
const seeds = 3

// measureCluster measures a cluster of n processes. The rates rise instead of being interleaved, because a rate that
// overloads the cluster leaves a backlog.
func (r *growthBench) measureCluster(ctx context.Context, f *fixture.Fixture, transport string, n int) error {
	signer, err := fixture.NewSigner("ES256")
	if err != nil {
		return err
	}
	c, err := f.StartCluster(ctx, fixture.ClusterConfig{
		Transports: transport,
		Processes:  fixture.ProcessConfig{Count: n, Program: r.program, Signer: signer, Seeds: seeds},
	})
	if err != nil {
		return err
	}
	measure.Sleep(ctx, 3*r.duration) // membership gossip is still settling
	for _, rate := range r.rates {
		for range r.rounds {
			if err := r.sample(ctx, c.Processes, rate, figurePrefix(transport, n, rate)); err != nil {
				return fmt.Errorf("%s: %w", rateLabel(rate)[0], err)
			}
		}
	}
	return nil
}

// maxCalls limits the concurrent revocations. Revocations that are due beyond the limit are skipped.
const maxCalls = 256

// revoke revokes for one round. Calls that fail are noted and do not end the run: overload is a finding.
func (r *growthBench) revoke(
	ctx context.Context, members []*fixture.NodeProcess, rate int,
) (acknowledged int64, err error) {
	var calls errgroup.Group
	var succeeded atomic.Int64
	calls.SetLimit(maxCalls)
	_, err = measure.OpenLoop(ctx, rate, int(float64(rate)*r.duration.Seconds()), func(i int, _ time.Time) {
		calls.TryGo(func() error {
			err := fixture.Revoke(ctx, members[i%len(members)], rand.Text())
			if err == nil {
				succeeded.Add(1)
			}
			return err
		})
	})
	if failed := calls.Wait(); failed != nil {
		r.Doubt(fmt.Sprintf("Revocations failed on %d nodes at %d/s; the first: %v.", len(members), rate, failed))
	}
	return succeeded.Load(), err
}

// sample records one round of the mean costs of a node.
func (r *growthBench) sample(ctx context.Context, members []*fixture.NodeProcess, rate int, prefix string) error {
	ctx, cancel := context.WithTimeout(ctx, r.duration+5*time.Minute)
	defer cancel()
	// The nodes are asked for their bytes outside the time in which their work is counted.
	used := map[string]float64{}
	asked := time.Now()
	if err := cmp.Or(countBytes(ctx, members, -1, used), countWork(members, -1, used)); err != nil {
		return err
	}
	began := time.Now()
	acknowledged, err := r.revoke(ctx, members, rate)
	measure.Sleep(ctx, r.duration-time.Since(began))
	if err := cmp.Or(err, countWork(members, +1, used)); err != nil {
		return err
	}
	working, sending := time.Since(began).Seconds(), time.Since(asked).Seconds()
	if err := countBytes(ctx, members, +1, used); err != nil {
		return err
	}
	for figure, sum := range used {
		seconds := working
		if strings.HasSuffix(figure, "_bytes") {
			seconds = sending
		}
		r.Sample(prefix+figure, sum/seconds/float64(len(members)))
	}
	r.Sample(prefix+"per_second", float64(acknowledged)/working)
	return nil
}

func countWork(members []*fixture.NodeProcess, sign float64, used map[string]float64) error {
	for _, m := range members {
		cpu, wakeups, err := proc.Usage(m.Service.ID())
		if err != nil {
			return fmt.Errorf("%s: %w: %s", m.Service.Name, err, m.Service.Output())
		}
		used["cpu"] += sign * 100 * cpu.Seconds()
		used["wakeups"] += sign * float64(wakeups)
	}
	return nil
}

// countBytes asks all nodes at once. On a saturated machine, one after the other would take longer than a round.
func countBytes(ctx context.Context, members []*fixture.NodeProcess, sign float64, used map[string]float64) error {
	var mu sync.Mutex // guards used
	return measure.Parallel(ctx, len(members), len(members), func(i int) error {
		s, err := members[i].Status(ctx)
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		for _, t := range s.Transports {
			used["sent_bytes"] += sign * t.Sent
			used["received_bytes"] += sign * t.Received
		}
		return nil
	})
}
