package cluster

import (
	"context"
	"sync/atomic"
	"time"

	"rescind/internal/retry"
	"rescind/internal/storage/onetime"
)

// A node whose strict mode cannot work reports that, but stays ready. Its checks are unaffected, and all nodes share
// the buckets, so reporting not ready would turn a fault of NATS into an outage of every check.

const (
	probeEvery = 30 * time.Second // while strict mode works and no use fails
	probeRetry = time.Second      // the shortest pause between two probes

	// probePatience is how long probes may fail for a reason that can pass by itself, such as an election.
	probePatience = 4 * time.Second
)

// strictHealth is what the latest probes of the one-time buckets have shown.
type strictHealth struct {
	trouble atomic.Pointer[Reason] // nil if strict mode works, is off, or has not been probed yet
	suspect chan struct{}          // has capacity 1, and is full if a use has failed since the last probe
}

// useFailed makes the next probe come early.
func (h *strictHealth) useFailed() {
	select {
	case h.suspect <- struct{}{}:
	default:
	}
}

// watchBuckets waits until the node is ready, and then probes the buckets until ctx ends. It does not wait for the
// first request, because reading unversioned buckets can take longer than a request may wait, and because followers
// need the legacy key.
func (n *Node) watchBuckets(ctx context.Context) {
	if n.onetime == nil {
		return
	}
	select {
	case <-n.readyCh:
	case <-ctx.Done():
		return
	}
	for worked := steady(); ; {
		err := n.probeBuckets(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			if n.strict.trouble.Swap(nil) != nil {
				n.log.Info("strict one-time tokens work again")
			}
		case onetime.NeedsOperator(err) || steady()-worked >= probePatience:
			reason := because(ReasonStrictUnusable, "strict one-time tokens cannot be used: %v", err)
			if n.strict.trouble.Swap(&reason) == nil {
				n.log.Warn("strict one-time tokens cannot be used; the node keeps trying", "error", err)
			}
		}
		retry.Pause(ctx, probeRetry)
		if err == nil {
			retry.PauseUnless(ctx, retry.Jitter(probeEvery), n.strict.suspect)
			worked = steady()
		}
	}
}

func (n *Node) probeBuckets(ctx context.Context) error {
	if err := n.onetime.Probe(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, ackTimeout)
	defer cancel()
	if _, err := n.hasLegacyClaims(ctx); err != nil {
		return err
	}
	id, err := n.onetime.Identity(ctx)
	if err != nil {
		return err
	}
	return n.sameStore(id)
}
