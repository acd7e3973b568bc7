package faults

import (
	"context"
	"fmt"
	"sync"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// Phases besides those of the faults.
const (
	phaseCalm  = "calm"
	phaseAfter = "after" // a fault has been put right, and not everything is equal yet
)

// freshBound is how little a node must say that it is behind to have recovered.
const freshBound = time.Second

// period is one fault on the observer's clock.
type period struct {
	fault
	from, to    time.Duration
	equal, said time.Duration // when all were equal again, and said that they are hardly behind
}

// faultRun is one run of bench faults.
type faultRun struct {
	faultSettings
	cluster      *faultCluster
	pool         *fixture.Signer
	watch        *observer
	whyNoNetwork string // why no network of namespaces can be made here, or ""
	periods      []period

	mu          sync.Mutex // guards the fields below
	phase       string
	samples     []observation
	moments     int // claims that were held against the truth
	understated []string
	wrongs      int
	freshAt     [faultNodes]time.Duration // when each last said that it is hardly behind
	slack       []float64                 // ms, of each moment that spans no pause
	failed      int                       // probes that were not acknowledged
}

func (r *faultRun) current() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.phase
}

func (r *faultRun) enter(phase string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.phase = phase
}

// all revokes at every node and looks at it while the script runs, whatever the answers take. A node that hangs is
// asked all the same: what it says when it wakes was asked for just before.
func (r *faultRun) all(ctx context.Context) error {
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for i := range faultNodes {
		defer measure.Every(time.Second/time.Duration(r.probes), func() { calls.Go(func() { r.revokeOne(ctx, i) }) })()
		defer measure.Every(r.every, func() { calls.Go(func() { r.watch.look(ctx, i) }) })()
	}
	measure.Sleep(ctx, r.calm)
	var steps report.Steps
	for _, f := range faultScript {
		if !f.links || r.cluster.network != nil {
			steps.Add(f.name, func() error { return r.suffer(ctx, f) })
		}
	}
	return steps.Run(ctx)
}

func (r *faultRun) revokeOne(ctx context.Context, i int) {
	tokens, err := r.pool.Fresh(1)
	if err != nil {
		return // only for a key of the wrong type
	}
	p := measure.Probe{Token: tokens[0].Raw, Called: r.watch.clock.Now()}
	if fixture.Revoke(ctx, r.cluster.Processes[i], tokens[0].ID()) == nil {
		r.watch.streams[i].Add(p, r.watch.clock.Now)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed++
}

// take keeps a sample and judges it.
func (r *faultRun) take(s observation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.samples = append(r.samples, s)
	for k, m := range s.moments {
		r.judge(m, nodeNames[s.node]+" against "+nodeNames[k])
	}
	if len(s.moments) > 0 {
		r.judge(s.all, nodeNames[s.node]+" against all")
	}
	if s.all.Known && s.all.Bound < freshBound {
		r.freshAt[s.node] = max(r.freshAt[s.node], s.all.Asked)
	}
}

// maxUnderstated bounds the words.
const maxUnderstated = 10

// judge counts a moment. The caller holds mu.
func (r *faultRun) judge(m measure.Audit, who string) {
	if !m.Known {
		return
	}
	r.moments++
	if m.Answered-m.Asked <= userTimeout { // else it spans a pause
		r.slack = append(r.slack, measure.Millis(m.Slack))
	}
	if !m.Understated() {
		return
	}
	r.wrongs++
	if len(r.understated) < maxUnderstated {
		r.understated = append(r.understated, fmt.Sprintf("at %.3f s (%s) %s: claims %v, is at least %v behind",
			m.Asked.Seconds(), r.phase, who, m.Bound, m.True))
	}
}

// stale names the nodes that have not said since then that they are hardly behind.
func (r *faultRun) stale(then time.Duration) (who []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, at := range r.freshAt {
		if at <= then {
			who = append(who, nodeNames[i]+" does not say that it is hardly behind")
		}
	}
	return who
}
