package growth

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"golang.org/x/sync/errgroup"

	"rescind/bench/internal/apitoken"
	"rescind/bench/internal/fixture"
	"rescind/bench/internal/pace"
	"rescind/bench/internal/remote"
	"rescind/internal/testing/proc"
)

// member is a node in a process of its own.
type member struct {
	*remote.Node
	service *fixture.Service
}

// cluster measures one cluster. The rates do not take turns but rise, because one that is too much leaves work behind.
func (r *run) cluster(ctx context.Context, f *fixture.Fixture, transport string, n int) error {
	members, err := r.start(ctx, f, transport, n)
	if err != nil {
		return err
	}
	pace.Pause(ctx, 3*r.duration) // the news of who has joined is still going round
	for _, rate := range r.rates {
		for range r.rounds {
			if err := r.sample(ctx, members, rate, point(transport, n, rate)); err != nil {
				return fmt.Errorf("%s: %w", load(rate)[0], err)
			}
		}
	}
	return nil
}

// mostSeeds is how many nodes the others are told to join, as in a deployment.
const mostSeeds = 3

// start returns when every node is ready and has measured its staleness against all others.
func (r *run) start(ctx context.Context, f *fixture.Fixture, transport string, n int) (all []member, err error) {
	pool, err := apitoken.NewPool("ES256")
	if err != nil {
		return nil, err
	}
	files, err1 := f.NodeFiles(ctx, r.program, pool)
	broker, err2 := f.NATS(&server.Options{})
	if err := cmp.Or(err1, err2); err != nil {
		return nil, err
	}
	var seeds []string
	for i := range n {
		var flags []string
		if transport != "gossip" {
			flags = append(flags, "--nats.url", broker)
		}
		if transport != "nats" {
			bind, err := proc.FreeAddr()
			if err != nil {
				return nil, err
			}
			if len(seeds) < mostSeeds {
				seeds = append(seeds, bind)
			}
			flags = append(flags, "--gossip.bind", bind, "--gossip.join", strings.Join(seeds, ","))
		}
		s := fixture.NodeService(files, fmt.Sprint("n", i), flags...)
		s.Ready = nil // the first would wait for the others
		service, err := f.Service(ctx, s)
		if err != nil {
			return nil, err
		}
		all = append(all, member{remote.At(service.Addr, files.Admin), service})
	}
	return all, pace.Each(ctx, n, n, func(i int) error {
		return all[i].service.Await(ctx, 2*time.Minute, all[i].Formed(n))
	})
}

// mostCalls bounds the revocations under way. Those that are due beyond it are not made.
const mostCalls = 256

// revoke revokes for one round. Calls that fail are noted and do not end the run: overload is a finding.
func (r *run) revoke(ctx context.Context, members []member, rate int) (acknowledged int64, err error) {
	var calls errgroup.Group
	var succeeded atomic.Int64
	calls.SetLimit(mostCalls)
	_, err = pace.Calls(ctx, rate, int(float64(rate)*r.duration.Seconds()), func(i int, _ time.Time) {
		calls.TryGo(func() error {
			err := apitoken.Revoke(ctx, members[i%len(members)], rand.Text())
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

// sample enters one round of the mean costs of a node.
func (r *run) sample(ctx context.Context, members []member, rate int, prefix string) error {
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
	pace.Pause(ctx, r.duration-time.Since(began))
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

func countWork(members []member, sign float64, used map[string]float64) error {
	for _, m := range members {
		cpu, wakeups, err := proc.Usage(m.service.ID())
		if err != nil {
			return fmt.Errorf("%s: %w: %s", m.service.Name, err, m.service.Output())
		}
		used["cpu"] += sign * 100 * cpu.Seconds()
		used["wakeups"] += sign * float64(wakeups)
	}
	return nil
}

// countBytes asks all nodes at once. On a saturated machine, one after the other would take longer than a round.
func countBytes(ctx context.Context, members []member, sign float64, used map[string]float64) error {
	var mu sync.Mutex // guards used
	return pace.Each(ctx, len(members), len(members), func(i int) error {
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
