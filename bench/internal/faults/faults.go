package faults

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// faultSettings of one run of bench faults.
type faultSettings struct {
	hold    time.Duration // how long each fault lasts
	calm    time.Duration // before the first
	every   time.Duration // how often each node is looked at
	probes  int           // a second, revoked at each node
	reject  time.Duration // the staleness at which the second node rejects
	recover time.Duration // how long a cluster may take to be equal again
	program string        // rescind
}

// RunFaults draws what nodes claim of their staleness over what is true, while
// things go wrong.
func RunFaults(ctx context.Context, args []string, r *report.Result) error {
	fs := flag.NewFlagSet("faults", flag.ContinueOnError)
	s := faultSettings{calm: 5 * time.Second, recover: 30 * time.Second}
	fs.DurationVar(&s.hold, "hold", 12*time.Second, "how long each fault lasts")
	fs.DurationVar(&s.every, "every", 50*time.Millisecond, "how often each node is asked what it claims and refuses")
	fs.IntVar(&s.probes, "probes", 20, "tokens a second that are revoked at each node")
	fs.DurationVar(&s.reject, "max-staleness", 2*time.Second, "checks.max-staleness of the node that rejects")
	fs.StringVar(&s.program, "node-program", "", fixture.ProgramUsage)
	r.Quick(fs, "short faults, within a minute", func() { s.hold, s.calm = 5*time.Second, 2*time.Second })
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	if s.hold < time.Second || s.every <= 0 || s.probes < 1 || s.reject <= 0 {
		return errors.New("use faults of at least 1 s, a time between samples, 1 probe a second and a staleness")
	}
	return fixture.With("", func(f *fixture.Fixture) error {
		run := &faultRun{faultSettings: s, phase: phaseCalm}
		if err := run.startCluster(ctx, f); err != nil {
			return err
		}
		if err := run.all(ctx); err != nil {
			return err
		}
		return run.show(r)
	})
}

// fault is one thing that goes wrong for a while.
type fault struct {
	key, name string
	begin     func(*faultCluster) error
	end       func(context.Context, *faultCluster) error
	links     bool // it needs a network of namespaces
}

var faultScript = []fault{
	{"killed", "n1 and n2 killed", func(s *faultCluster) error {
		s.process(serving).Kill()
		s.process(rejecting).Kill()
		return nil
	}, func(ctx context.Context, s *faultCluster) error {
		return measure.Parallel(ctx, 2, 2, func(i int) error { return s.process(i).Start(ctx) })
	}, false},
	{"paused", "n1 and n2 paused (SIGSTOP)", func(s *faultCluster) error {
		return errors.Join(s.process(serving).Pause(), s.process(rejecting).Pause())
	}, func(_ context.Context, s *faultCluster) error {
		return errors.Join(s.process(serving).Continue(), s.process(rejecting).Continue())
	}, false},
	{"parted", "n1 and n2 cut off, each by itself", func(s *faultCluster) error {
		return s.isolate(serving, rejecting)
	}, func(_ context.Context, s *faultCluster) error {
		return s.network.Heal()
	}, true},
	{"nats", "NATS killed", func(s *faultCluster) error {
		s.NATS.Kill()
		return nil
	}, func(ctx context.Context, s *faultCluster) error {
		return s.NATS.Start(ctx)
	}, false},
}

// suffer makes one fault, and waits until the nodes are equal again.
func (r *faultRun) suffer(ctx context.Context, f fault) error {
	r.enter(f.key)
	p := period{fault: f, from: r.watch.clock.Now()}
	if err := f.begin(r.cluster); err != nil {
		return err
	}
	measure.Sleep(ctx, r.hold)
	p.to = r.watch.clock.Now()
	r.enter(phaseAfter)
	if err := f.end(ctx, r.cluster); err != nil {
		return fmt.Errorf("put it right: %w", err)
	}
	if err := r.recovered(ctx, &p); err != nil {
		return err
	}
	r.periods = append(r.periods, p)
	r.enter(phaseCalm)
	measure.Sleep(ctx, r.calm/2)
	return nil
}

// recovered waits until every node refuses whatever had been acknowledged when the
// fault ended, and until every node says again that it is hardly behind.
func (r *faultRun) recovered(ctx context.Context, p *period) error {
	ctx, cancel := context.WithTimeout(ctx, r.recover)
	defer cancel()
	for p.equal == 0 || p.said == 0 {
		now := r.watch.clock.Now()
		if p.equal == 0 && len(r.watch.missing(p.to)) == 0 {
			p.equal = now
		}
		if p.said == 0 && len(r.stale(p.to)) == 0 {
			p.said = now
		}
		if measure.Sleep(ctx, 10*time.Millisecond); ctx.Err() != nil {
			why := append(r.watch.missing(p.to), r.stale(p.to)...)
			return fmt.Errorf("the nodes are not equal again after %v: %s", r.recover, strings.Join(why, "; "))
		}
	}
	return nil
}
