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

// faultSettings holds the flags of lab faults.
type faultSettings struct {
	hold    time.Duration // how long each fault lasts
	calm    time.Duration // the quiet time before the first fault
	every   time.Duration // how often each node is observed
	probes  int           // revocations per second at each node
	reject  time.Duration // the staleness at which the second node rejects
	recover time.Duration // how long the cluster may take to recover
	program string        // the path of the program rescind
}

// RunFaults runs lab faults. It injects faults and compares the staleness that nodes report with their real lag.
func RunFaults(ctx context.Context, args []string, r *report.Result) error {
	fs := flag.NewFlagSet("faults", flag.ContinueOnError)
	s := faultSettings{calm: 5 * time.Second, recover: 30 * time.Second}
	fs.DurationVar(&s.hold, "hold", 12*time.Second, "how long each fault lasts")
	fs.DurationVar(&s.every, "every", 50*time.Millisecond, "how often each node's staleness is audited")
	fs.IntVar(&s.probes, "probes", 20, "tokens a second that are revoked at each node")
	fs.DurationVar(&s.reject, "max-staleness", 2*time.Second, "checks.max-staleness of the node that rejects")
	fs.StringVar(&s.program, "node-program", "", fixture.ProgramUsage)
	r.Quick(fs, "short faults, within a minute", func() { s.hold, s.calm = 5*time.Second, 2*time.Second })
	if err := r.Parse(fs, args); err != nil {
		return err
	}
	if s.hold < time.Second || min(s.every, s.reject) <= 0 || s.probes < 1 {
		return errors.New("use faults of at least 1 s, at least 1 probe a second, and a positive sampling interval " +
			"and staleness limit")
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

// fault is a failure that lasts from begin to end.
type fault struct {
	key, name string
	begin     func(*faultCluster) error
	end       func(context.Context, *faultCluster) error
	links     bool // the fault needs network namespaces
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

// inject injects one fault, ends it, and waits until the cluster has recovered.
func (r *faultRun) inject(ctx context.Context, f fault) error {
	r.enter(f.key)
	p := period{fault: f, from: r.observer.clock.Now()}
	if err := f.begin(r.cluster); err != nil {
		return err
	}
	measure.Sleep(ctx, r.hold)
	p.to = r.observer.clock.Now()
	r.enter(phaseAfter)
	if err := f.end(ctx, r.cluster); err != nil {
		return fmt.Errorf("put it right: %w", err)
	}
	if err := r.awaitRecovery(ctx, &p); err != nil {
		return err
	}
	r.periods = append(r.periods, p)
	r.enter(phaseCalm)
	measure.Sleep(ctx, r.calm/2)
	return nil
}

// awaitRecovery waits until every node refuses all tokens that were acknowledged before the fault ended, and reports a
// staleness below freshBound.
func (r *faultRun) awaitRecovery(ctx context.Context, p *period) error {
	ctx, cancel := context.WithTimeout(ctx, r.recover)
	defer cancel()
	for p.converged == 0 || p.reportedFresh == 0 {
		now := r.observer.clock.Now()
		if p.converged == 0 && len(r.observer.missing(p.to)) == 0 {
			p.converged = now
		}
		if p.reportedFresh == 0 && len(r.stale(p.to)) == 0 {
			p.reportedFresh = now
		}
		if measure.Sleep(ctx, 10*time.Millisecond); ctx.Err() != nil {
			why := append(r.observer.missing(p.to), r.stale(p.to)...)
			return fmt.Errorf("the nodes have not recovered after %v: %s", r.recover, strings.Join(why, "; "))
		}
	}
	return nil
}
