package cluster

import (
	"context"
	"log/slog"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/replica"
)

// Retention returns how long a revocation without an expiry lasts. That is normally MaxLifetime. If a present or former
// peer has a longer lifetime, that lifetime applies until its tokens have expired.
func (n *Node) Retention() time.Duration { return n.replica.Retention(rescind.MillisOf(n.cfg.Now())) }

// LifetimeAt returns the list's limit for a token with this time of issue, if the list's lifetime has been raised since
// then, and otherwise rescind.MaxLifetimeLimit. A longer token could outlive its revocation. LifetimeAt does not block.
func (n *Node) LifetimeAt(issued rescind.Millis) time.Duration { return n.replica.LifetimeAt(issued) }

// lifetimeKeeper keeps the longest token lifetime of all nodes in the list. A revocation must outlast every token that
// it covers, even while the nodes have different lifetimes, or after their lifetime has changed. Two kinds of record
// ensure that:
//
//   - The lifetime record holds the longest lifetime. Every node keeps new revocations that long; see Node.Retention.
//   - A raise says that the lifetime grew at a certain time. Earlier revocations still expire after the former
//     lifetime, so all nodes refuse the earlier tokens that live longer; see Node.LifetimeAt.
type lifetimeKeeper struct {
	own        time.Duration // This is Config.MaxLifetime, in whole milliseconds.
	remember   bool          // This is Config.RememberLifetime.
	emptyUntil time.Time     // This is Config.EmptyUntil.
	inMemory   bool

	state   *nodeState
	replica *replica.Replica
	writer  *writer
	log     *slog.Logger

	write func(records ...rescind.Record) (seq uint64) // This is loop.proposeOwn; loop.start sets it.
	due   chan struct{}                                // observe signals to run that the lifetime record must be stored.

	// storing is a lock that serialises the calls of lifetimeKeeper.store. It is a channel because the fake clock of
	// testing/synctest stops while a goroutine, here that of Shutdown, waits for a mutex.
	storing chan struct{}

	readySince time.Duration // This is 0 until the node is ready. Only the loop uses it.
}

func newLifetimeKeeper(n *Node) *lifetimeKeeper {
	return &lifetimeKeeper{
		own: n.cfg.tokenSettings().Lifetime, remember: n.cfg.RememberLifetime, emptyUntil: n.cfg.EmptyUntil,
		inMemory: n.store.Volatile != nil, state: n.state, replica: n.replica, writer: n.writer, log: n.log,
		due: make(chan struct{}, 1), storing: make(chan struct{}, 1),
	}
}

// observe compares this node's token lifetime with those of the live peers in v. It makes Node.Retention cover the
// longest, writes a raise if the longest has grown, and wakes run if the lifetime record must be stored.
//
// The loop calls observe before it publishes v, so a joining node has its peers' lifetime before it is ready. isReady
// says whether the node is ready with v.
func (k *lifetimeKeeper) observe(v *view, isReady bool) {
	now := k.state.nowMillis()
	shortest, longest := k.lifetimesAmong(v.Members)
	lifetimesDiffer := shortest < longest
	if !v.IsClockOff && (k.remember || lifetimesDiffer) {
		former := k.formerLifetime(v.At, now) // Read this first, because NoteLifetime changes it.
		k.replica.NoteLifetime(longest, now)
		if former > 0 && lifetimesDiffer {
			// Without Config.RememberLifetime, all nodes may have moved to a longer lifetime than the record shows. The
			// list has then kept its revocations for at least the shortest lifetime of the running nodes.
			former = max(former, shortest)
		}
		hasGrown := former > 0 && former+time.Second < longest
		if isReady && hasGrown {
			k.raise(former, longest, now)
		}
	}

	if isReady && k.readySince == 0 {
		k.readySince = v.At
	}
	k.applyRaises()
	if _, isDue := k.replica.DueLifetime(now); isDue {
		signal(k.due)
	}
}

// lifetimesAmong returns the range of the lifetimes of this node and of its live peers.
func (k *lifetimeKeeper) lifetimesAmong(members []gossip.Member) (shortest, longest time.Duration) {
	shortest, longest = k.own, k.own
	for _, m := range members {
		if hasTokenSettings(m) {
			shortest = min(shortest, m.Tokens.Lifetime)
			longest = max(longest, m.Tokens.Lifetime)
		}
	}
	return shortest, longest
}

// meetsPeersWithin is how long a ready node may still be meeting the peers that were running before it.
const meetsPeersWithin = 10 * time.Second

// formerLifetime returns how long the list has kept revocations so far, or 0 if this node cannot know. A node with a
// store cannot know during its first meetsPeersWithin of readiness. It may not have met its peers yet, and would
// mistake their longer lifetime for a raise.
func (k *lifetimeKeeper) formerLifetime(at time.Duration, now rescind.Millis) time.Duration {
	switch {
	case k.readySince == 0:
		return k.replica.StoredLifetime(now)
	case k.inMemory || at-k.readySince >= meetsPeersWithin:
		return k.replica.Retention(now)
	}
	return 0
}

// raise writes a raise together with the new lifetime record. Without that record, a later start would repeat the
// raise, and so refuse the tokens that were issued in between.
func (k *lifetimeKeeper) raise(from, to time.Duration, now rescind.Millis) {
	if to == k.own {
		k.log.Warn("this node raises the list's token lifetime, so all nodes keep later logouts that long; give scripts "+
			"the application's own guard.Config.Lifetime or tokens.max-lifetime", "from", from.Round(time.Second), "to", to)
	}

	raise := recordfmt.Raise{At: now / 1000 * 1000, Former: from} // The iat of a new token is rounded down too.
	if k.isWaived(raise) {
		return
	}
	k.replica.LoadRaises()
	lifetime, _ := k.replica.DueLifetime(now)
	k.write(k.replica.RaiseRecord(len(k.replica.Raises()), raise), lifetime)
}

// applyRaises puts the list's raises into effect, and cancels those from before Config.EmptyUntil. A record cannot be
// deleted, so a cancelled raise gets a former lifetime that no token exceeds.
func (k *lifetimeKeeper) applyRaises() {
	k.replica.LoadRaises()
	for n, raise := range k.replica.Raises() {
		if k.isWaived(raise) && raise.Former < rescind.MaxLifetimeLimit {
			raise.Former = rescind.MaxLifetimeLimit
			k.write(k.replica.RaiseRecord(n, raise))
			k.replica.LoadRaises()
			k.log.Warn("tokens that were too long for an earlier lifetime are accepted; " + onlyForFirstDeployment)
		}
	}
}

func (k *lifetimeKeeper) isWaived(raise recordfmt.Raise) bool {
	return k.emptyUntil.After(raise.At.Time())
}

// run stores the lifetime record whenever it is due, until ctx ends. It waits until the node is ready, because the list
// that the node copies may have a longer lifetime.
func (k *lifetimeKeeper) run(ctx context.Context, ready <-chan struct{}) {
	for wake := ready; ; wake = k.due {
		select {
		case <-ctx.Done():
			return
		case <-wake:
		}
		k.store(ctx)
	}
}

// store writes the lifetime record if it is due. Shutdown calls it too, so that even a brief run leaves that record.
func (k *lifetimeKeeper) store(ctx context.Context) {
	k.storing <- struct{}{}
	defer func() { <-k.storing }()
	now := k.state.nowMillis()
	record, isDue := k.replica.DueLifetime(now)
	if !isDue || !k.state.isReady() || k.state.checkAccepting() != nil {
		return
	}

	ctx, cancel := context.WithTimeout(rescind.AsAdministrator(ctx), storageGrace)
	defer cancel()
	if _, err := k.writer.submit(ctx, record, submission{start: time.Now(), ack: rescind.AckLocal}); err != nil {
		k.log.Warn("could not store the longest token lifetime; do not lower the lifetime until this is fixed", "error", err)
	}
}
