package engine

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"rescind/gossip"
	"rescind/internal/network/delivery"
	"rescind/internal/retry"
	"rescind/internal/storage/sqllog"
)

const (
	// maxContacts is how many replicas one round of joining contacts. One answer introduces all members of that replica.
	maxContacts = 3

	// maxPostponed limits how long a burst of starts postpones joining.
	maxPostponed = 10 * time.Second

	// spreadWithin is ample time for memberlist to spread the news of a member.
	spreadWithin = 5 * time.Second
)

// joinRegistered joins the registered replicas that gossip does not reach, until ctx ends. It slows down while that
// fails, and logs the failure once. It dials no registration that may have come with a copy of the database.
func (n *network) joinRegistered(ctx context.Context) {
	planner := joinPlanner{unreached: n.unreachedReplicas, calmAt: steady()}
	pauses, failures := retry.Backoff(gossip.HeartbeatEvery, sqllog.Lease), 0
	for pause := time.Duration(0); retry.PauseUnless(ctx, pause, n.fleet.PeerRenewed()); {
		var unreached []sqllog.Peer
		switch {
		case planner.postpones(steady(), n.fleet.HasBurstOfStarts()):
		case n.fleet.IsLarge():
			isChosen := rand.N(1+n.memberlist.Status().Members) == 0
			unreached = planner.inLargeFleet(steady(), isChosen)
		default:
			unreached = n.unreachedReplicas()
		}
		if len(unreached) == 0 {
			pause, failures = time.Second, 0
			pauses.Reset()
			continue
		}

		err := n.contactSome(ctx, unreached)
		if failures++; failures == 4 && ctx.Err() == nil {
			n.log.Info("gossip does not reach some registered replicas, so a logout takes 400 ms unless NATS reaches "+
				"them; if there is no network between replicas, set RESCIND_GOSSIP_OFF=true",
				"replicas", len(unreached), "error", err)
		}
		pause = pauses.NextBackOff()
	}
}

// contactSome joins up to maxContacts of the replicas, which it picks at random.
func (n *network) contactSome(ctx context.Context, replicas []sqllog.Peer) error {
	order := rand.Perm(len(replicas))
	errs := make([]error, min(len(replicas), maxContacts))
	var contacts sync.WaitGroup
	for i := range errs {
		contacts.Go(func() { errs[i] = n.memberlist.Contact(ctx, replicas[order[i]].Address) })
	}
	contacts.Wait()
	return errors.Join(errs...)
}

// unreachedReplicas returns the registered replicas that gossip does not reach, and that may be dialled.
func (n *network) unreachedReplicas() []sqllog.Peer {
	isReached := map[uint64]bool{}
	for _, m := range n.memberlist.Peers() {
		if m.State != delivery.PeerDead {
			isReached[uint64(m.Node)] = true
		}
	}
	return slices.DeleteFunc(n.fleet.running(), func(p sqllog.Peer) bool { return !p.HasRenewed || isReached[p.Origin] })
}

// joinPlanner decides which of the unreached replicas a round of joining dials. No guarantee depends on that: a logout
// waits until an unreached replica has read it from the database.
type joinPlanner struct {
	unreached func() []sqllog.Peer

	calmAt time.Duration // This is the latest round without a burst of starts.

	// missed holds the origins of the replicas that were unreached at missedAt.
	missed   map[uint64]bool
	missedAt time.Duration
}

// postpones reports whether this round dials nobody because of a burst of starts. The fleet may be about to become
// large, and heartbeats among its first replicas would only slow down the remaining starts.
func (p *joinPlanner) postpones(now time.Duration, hasBurst bool) bool {
	if !hasBurst {
		p.calmAt = now
	}
	return hasBurst && now-p.calmAt < maxPostponed
}

// inLargeFleet keeps the members from all dialling the same new replica. In each round, about one of the members that
// reach each other is chosen to dial. Any other member dials only the replicas that it has missed for spreadWithin.
func (p *joinPlanner) inLargeFleet(now time.Duration, isChosen bool) (overdue []sqllog.Peer) {
	if isChosen {
		return p.unreached()
	}
	if now-p.missedAt < spreadWithin {
		return nil
	}

	missed := map[uint64]bool{}
	for _, replica := range p.unreached() {
		missed[replica.Origin] = true
		if p.missed[replica.Origin] {
			overdue = append(overdue, replica)
		}
	}
	p.missed = missed
	p.missedAt = now
	return overdue
}
