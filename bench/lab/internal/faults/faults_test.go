package faults

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// fakeNode is a node that holds the revocations that it was given, and makes any claim that the test sets.
type fakeNode struct {
	mu     sync.Mutex
	known  map[string]bool
	claim  measure.Claim
	deaf   int // the status of what it does not know: 200, or 503 if it rejects
	silent bool
}

func (n *fakeNode) claims(context.Context) (map[string]measure.Claim, measure.Claim, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.silent {
		return nil, measure.Claim{}, errors.New("no answer")
	}
	return map[string]measure.Claim{"n1": n.claim, "n2": n.claim}, n.claim, nil
}

func (n *fakeNode) check(_ context.Context, token string) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.silent:
		return 0
	case n.known[token]:
		return http.StatusUnauthorized
	default:
		return n.deaf
	}
}

// An injected understatement is counted, whether the node serves or rejects; a true
// claim, one of not knowing and no answer are not.
func TestFaultsSeeAClaimBelowTheTruth(t *testing.T) { synctest.Test(t, seeAClaimBelowTheTruth) }

func seeAClaimBelowTheTruth(t *testing.T) {
	const behind = 50 * time.Millisecond
	for name, c := range map[string]struct {
		node           *fakeNode
		numUnderstated bool
		audits         bool
	}{
		"serves and says too little": {
			&fakeNode{deaf: 200, claim: measure.Claim{Known: true, Bound: behind / 2}}, true, true,
		},
		"rejects and says too little": {
			&fakeNode{deaf: 503, claim: measure.Claim{Known: true, Bound: behind / 2}}, true, true,
		},
		"says enough": {
			&fakeNode{deaf: 200, claim: measure.Claim{Known: true, Bound: time.Hour}}, false, true,
		},
		"does not know": {&fakeNode{deaf: 200}, false, false},
		"knows everything": {
			&fakeNode{deaf: 200, known: map[string]bool{"probe": true}, claim: measure.Claim{Known: true}}, false, true,
		},
		"does not answer": {&fakeNode{silent: true}, false, false},
	} {
		r := &faultRun{phase: "parted"}
		nodes := []observedNode{&fakeNode{deaf: 200}, c.node}
		r.observer = newObserver(nodes, []string{"n1", "n2"}, r.take)
		r.observer.probes[0].Add(measure.Probe{Token: "probe", Called: r.observer.clock.Now()}, r.observer.clock.Now)
		time.Sleep(behind) // in virtual time
		r.observer.observe(t.Context(), 1)
		if r.numUnderstated > 0 != c.numUnderstated || r.audits > 0 != c.audits {
			t.Errorf("%s: %d of %d claims are called too low: %v", name, r.numUnderstated, r.audits, r.understated)
		}
		if name == "does not answer" || !c.audits {
			continue
		}
		result := report.New("faults")
		err := r.show(result)
		if (err != nil) != c.numUnderstated || result.Figures["faults.understated"] != float64(r.numUnderstated) {
			t.Errorf("%s: the run ends with %v and %v", name, err, result.Figures["faults.understated"])
		}
		if known := name == "knows everything"; (len(r.observer.missing(r.observer.clock.Now())) == 0) != known {
			t.Errorf("%s: caught up: %v", name, !known)
		}
	}
}
