package cluster

import (
	"context"
	"fmt"
	"time"

	"rescind"
	"rescind/internal/protocol/freshness"
)

const (
	// followersRedialWithin is how long followers take to find a member that has become ready. They dial twice a second.
	followersRedialWithin = time.Second

	// routedWithin is how long a balancer may take to notice that a member is ready; see followerFeed.reachableSince.
	// Kubernetes probes every 10 s by default.
	routedWithin = 15 * time.Second
)

var errNotReadyForFollowers = fmt.Errorf(
	"%w: the revocation is stored, but followers cannot get it before this node is ready", rescind.ErrUnavailable)

// awaitFollowers waits until this node's followers enforce a stored record. The channel followersHaveIt is the result
// of followerFeed.enforced. A logout does not wait for the followers of another parent, because that parent
// acknowledges for them; see heldAcks.
//
// The caller's context can make the wait fail, but can never make it succeed sooner.
func (w *writer) awaitFollowers(ctx context.Context, followersHaveIt <-chan struct{}) error {
	// Each follower with a lease acknowledges the record, or loses that lease.
	awaitClosedWithin(context.WithoutCancel(ctx), followersHaveIt, freshness.Window)

	// No follower can get the record from this node before the node is ready.
	if !awaitClosedWithin(ctx, w.life.firstReady, ackTimeout) {
		return errNotReadyForFollowers
	}

	// Followers that had no parent until then still answer from their old list, and need time to return.
	returnedAt := w.followers.reachableSince(w.life.readyAt) + followersRedialWithin
	time.Sleep(min(returnedAt-steady(), followersRedialWithin))
	return nil
}

// enforced returns a channel that is closed when every follower with a lease has the records that the feed has now, or
// that lease has expired. The feed must offer leases.
func (f *followerFeed) enforced() <-chan struct{} {
	done := make(chan struct{})
	f.feed.Log.AfterAcks(func() { close(done) })
	return done
}

// reachableSince returns since when followers can reach this node, which became ready at readyAt. A balancer sends
// nothing here before its next probe. So the node counts from its first follower or its first logout, which is the
// first call, unless that comes later than routedWithin.
func (f *followerFeed) reachableSince(readyAt time.Duration) time.Duration {
	f.findReachable.Do(func() {
		now := steady()
		f.reachableAt = readyAt
		if now-readyAt >= routedWithin {
			return
		}

		var longest time.Duration
		for _, follower := range f.server.Stats().Followers {
			longest = max(longest, follower.Since)
		}
		f.reachableAt = max(readyAt, now-longest)
	})
	return f.reachableAt
}
