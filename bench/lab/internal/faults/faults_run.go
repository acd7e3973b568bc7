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
	phaseAfter = "after" // a fault has ended, and the cluster has not recovered yet
)

// freshBound is the staleness below which a node counts as recovered.
const freshBound = time.Second

// period records the times of one fault on the observer's clock.
type period struct {
	fault
	from, to                 time.Duration
	converged, reportedFresh time.Duration // when all nodes had caught up, and when all reported being fresh
}

// faultRun is one run of lab faults.
type faultRun struct {
	faultSettings
	cluster      *faultCluster
	signer       *fixture.Signer
	observer     *observer
	whyNoNetwork string // why network namespaces are unavailable, or ""
	periods      []period

	mu             sync.Mutex // guards the fields below
	phase          string
	samples        []observation
	audits         int // the number of audited claims
	understated    []string
	numUnderstated int
	freshAt        [faultNodes]time.Duration // when each node last reported less than freshBound
	slack          []float64                 // in ms, for each audit that spans no pause
	failed         int                       // probes that were not acknowledged
}

func (r *faultRun) enter(phase string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.phase = phase
}

// all runs the fault script while it revokes tokens at every node and observes every node in an open loop. A paused
// node is still queried, so that the answer it gives on waking belongs to a recent request.
func (r *faultRun) all(ctx context.Context) error {
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for i := range faultNodes {
		defer measure.Every(time.Second/time.Duration(r.probes), func() { calls.Go(func() { r.revokeOne(ctx, i) }) })()
		defer measure.Every(r.every, func() { calls.Go(func() { r.observer.observe(ctx, i) }) })()
	}
	measure.Sleep(ctx, r.calm)
	var steps report.Steps
	for _, f := range faultScript {
		if !f.links || r.cluster.network != nil {
			steps.Add(f.name, func() error { return r.inject(ctx, f) })
		}
	}
	return steps.Run(ctx)
}

func (r *faultRun) revokeOne(ctx context.Context, i int) {
	tokens, err := r.signer.Fresh(1)
	if err != nil {
		return // only for a key of the wrong type
	}
	p := measure.Probe{Token: tokens[0].Raw, Called: r.observer.clock.Now()}
	if fixture.Revoke(ctx, r.cluster.Processes[i], tokens[0].ID()) == nil {
		r.observer.probes[i].Add(p, r.observer.clock.Now)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed++
}

// take stores an observation and audits its claims.
func (r *faultRun) take(s observation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.samples = append(r.samples, s)
	for k, m := range s.audits {
		r.judgeLocked(m, nodeNames[s.node]+" against "+nodeNames[k])
	}
	if len(s.audits) > 0 {
		r.judgeLocked(s.all, nodeNames[s.node]+" against all")
	}
	if s.all.Known && s.all.Bound < freshBound {
		r.freshAt[s.node] = max(r.freshAt[s.node], s.all.Asked)
	}
}

// longestAnswer is the longest that an answer takes unless it spans a pause.
const longestAnswer = time.Second

// maxUnderstated limits the number of understated claims that are described.
const maxUnderstated = 10

// judgeLocked counts one audited claim.
func (r *faultRun) judgeLocked(m measure.Audit, who string) {
	if !m.Known {
		return
	}
	r.audits++
	if m.Answered-m.Asked <= longestAnswer {
		r.slack = append(r.slack, measure.Millis(m.Slack))
	}
	if !m.Understated() {
		return
	}
	r.numUnderstated++
	if len(r.understated) < maxUnderstated {
		r.understated = append(r.understated, fmt.Sprintf("at %.3f s (%s) %s: claims %v, is at least %v behind",
			m.Asked.Seconds(), r.phase, who, m.Bound, m.True))
	}
}

// stale describes the nodes that have not reported a staleness below freshBound since then.
func (r *faultRun) stale(then time.Duration) (who []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, at := range r.freshAt {
		if at <= then {
			who = append(who, nodeNames[i]+" has not reported being fresh")
		}
	}
	return who
}
