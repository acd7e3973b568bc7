package cluster

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"rescind"
	"rescind/filter"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/replica"
)

const (
	// A provisional record is renewed once it has less than renewWithin left. That leaves time for a pass over a large
	// set, and for the renewal to replicate.
	renewWithin = 5 * time.Minute

	// Each step visits as many of the set's shards as hold about recordsPerStep records, and at least minShardsPerStep.
	recordsPerStep   = 1 << 16
	minShardsPerStep = 16

	// concurrentRewrites is how many rewritten records may share a commit.
	concurrentRewrites = 256
)

// liftKeeper maintains the provisional records of reinstatements that found no suspension (recordfmt.LiftUnknown).
// Such a record exists only to win over an earlier suspension that is still in transit, so it expires soon. The keeper
// stores a lasting reinstatement if that suspension arrives, and renews the record while a member that may hold the
// suspension is unreachable.
//
// Every member runs a keeper. The records that it writes replace existing ones, so they need no capacity. They depend
// on the reinstatement's stamp and not on the writer, so several members may write them at once.
type liftKeeper struct {
	state  *nodeState
	set    *filter.Set
	writer *writer

	turn uint64 // selects the next shard

	// caughtUp and caughtUpWall are one instant, on the steady clock and on the wall clock. This node holds every
	// record that any member had accepted by then. Both are 0 until the node has reached all members.
	caughtUp     time.Duration
	caughtUpWall rescind.Millis
}

// step visits the next shards. The node calls it every replica.SweepEvery.
func (k *liftKeeper) step(ctx context.Context) {
	now := k.state.nowMillis()
	// Two calls compute slightly different times from the same echo, which is no progress.
	if lag, known := k.lagBehindAll(); known && steady()-lag > k.caughtUp+replica.SweepEvery/2 {
		k.caughtUp, k.caughtUpWall = steady()-lag, now.Add(-lag)
	}
	// needed reports whether a suspension from before stamp may still arrive.
	needed := func(stamp rescind.Millis) bool { return k.caughtUpWall <= stamp.Add(inTransitFor) }
	mayRenew := needed(now.Add(renewWithin - recordfmt.LiftUnknownRetention)) // for the newest record that can be due
	var writes errgroup.Group
	writes.SetLimit(concurrentRewrites)
	shards := recordfmt.NumShards * recordsPerStep / (k.set.Len() + 1)
	for range min(max(shards, minShardsPerStep), recordfmt.NumShards) {
		k.turn++
		records := k.set.LastingLifts(k.turn)
		if mayRenew {
			for _, r := range k.set.Provisional(k.turn) {
				stamp := recordfmt.DecisionOf(r).Stamp
				if expiry := renewedExpiry(stamp, now); needed(stamp) && expiry > r.ExpiresAt {
					r.ExpiresAt = expiry
					records = append(records, r)
				}
			}
		}
		for _, r := range records {
			writes.Go(func() error { return k.writer.submitInternal(ctx, r) })
		}
	}
	_ = writes.Wait() // A write fails only with the node's storage or clock, which the node reports.
}

// inTransitFor is how long after a reinstatement's stamp some member may still accept an earlier suspension.
const inTransitFor = recordfmt.MaxDecisionDelay + rescind.MaxClockSkew

// lagBehindAll bounds how far this node is behind the member that it lags most. Unlike the node's staleness bound, it
// includes named members outside the majority, which accept suspensions with rescind.AckLocal.
func (k *liftKeeper) lagBehindAll() (lag time.Duration, known bool) {
	lag, known = k.state.staleness()
	if !known {
		return 0, false
	}
	v := k.state.latest()
	for _, m := range v.Members {
		if k.state.counts(m) {
			lag, known = max(lag, m.Staleness+steady()-v.At), known && m.Known
		}
	}
	return lag, known
}

// renewedExpiry returns the expiry that a provisional record needs at now. Each renewal doubles the retention, so a
// record is rewritten at most ten times.
func renewedExpiry(stamp, now rescind.Millis) rescind.Millis {
	retention := recordfmt.LiftUnknownRetention
	for stamp.Add(retention) < now.Add(renewWithin) && retention < recordfmt.MaxLiftUnknownRetention {
		retention *= 2
	}
	return stamp.Add(min(retention, recordfmt.MaxLiftUnknownRetention))
}
