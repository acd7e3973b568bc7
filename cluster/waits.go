package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"rescind"
	"rescind/cluster/internal/store"
	"rescind/gossip"
	"rescind/internal/protocol/freshness"
	"rescind/internal/protocol/nodeapi"
)

// This file decides when a write is confirmed. The function requirementsOf says for whom a write waits, and
// writer.await does those waits in order.
//
// A write first waits until this node has stored its record. It may then wait for two things:
//
//   - Enforcement: other nodes refuse the token, so that the client's next request gets 401 wherever it arrives. A node
//     that does not answer delays the write up to a limit, and does not make it fail.
//   - Durability: as many other nodes have stored the record as the ack level requires. Without them, the write fails
//     with rescind.ErrUnconfirmed.
//
// With a database and the default settings, the commit makes a logout durable, and the only wait that takes time is
// writer.awaitRegistered.

// writeKind says why a record is written.
type writeKind uint8

const (
	logoutWrite       writeKind = iota // A revocation, a suspension or a reinstatement for which a user waits.
	refreshWrite                       // The record of a refresh, which ends no session; see nodeapi.ForRefresh.
	importWrite                        // A row of an import, for which no user waits.
	urgentUseWrite                     // The use of a one-time token that is marked by nodeapi.AsUrgentUse.
	localWrite                         // Any other use, a restored record, or a record that the node itself initiates.
	announcementWrite                  // The record that names the node's JetStream buckets.
)

// kindOfRevocation classifies a write that has an ack level. A counter record counts as a refresh whatever its purpose,
// because a follower forwards no purpose. The exception is rescind.MaxCounter, by which an issuer ends a session when
// the list is full.
func kindOfRevocation(purpose nodeapi.Purpose, record rescind.Record) writeKind {
	value, isCounter := record.Counter()
	switch {
	case purpose == nodeapi.ForImport:
		return importWrite
	case isCounter && value == rescind.MaxCounter:
		return logoutWrite
	case isCounter || purpose == nodeapi.ForRefresh || nodeapi.IsRotation(purpose):
		return refreshWrite
	}
	return logoutWrite
}

// parties is a bit set. Each bit is a group of nodes (a party) for which a write can wait. writer.await calls one
// function for each party, whose comment gives the time limit.
type parties uint8

const (
	registeredReplicas parties = 1 << iota // The other replicas that have a row in the database.
	ownFollowers                           // This node's followers, if the node has a database.
	everyMember                            // The members that may be answering checks, and share no log with this node.
	enoughNodes                            // As many nodes as the ack level requires.
)

func (p parties) has(party parties) bool { return p&party != 0 }

// requirements say what must be true before a write succeeds, besides that this node has stored the record.
type requirements struct {
	awaits parties
	level  rescind.Ack // This ack level says how many nodes the party enoughNodes needs.

	// countsListedMembers means that the level is counted among the members in the member list, even if the store has
	// its own rule (store.Quorum).
	countsListedMembers bool

	// An urgent record is sent again and gossiped if a peer does not acknowledge it.
	isUrgent bool
}

// requirementsOf returns the requirements of one write. Only logouts, refreshes and imports use the given level.
func requirementsOf(kind writeKind, level ackLevel, mode store.WriteMode, hasFollowers bool) requirements {
	switch kind {
	case logoutWrite:
		return requirements{awaits: partiesOfLogout(level, mode, hasFollowers), level: level.ack, isUrgent: true}
	case refreshWrite:
		return requirements{awaits: partiesOfRefresh(level, mode), level: level.ack, isUrgent: true}
	case importWrite:
		return requirements{awaits: enoughNodes, level: level.ack}
	case announcementWrite:
		return requirements{awaits: enoughNodes, level: rescind.AckMajority, countsListedMembers: true}
	case urgentUseWrite:
		if mode == store.ModeMemory {
			return requirements{awaits: everyMember, level: rescind.AckLocal, isUrgent: true}
		}
	case localWrite:
	}
	return requirements{level: rescind.AckLocal}
}

// partiesOfLogout returns the parties for which a logout waits. Only the call itself can skip the wait for every
// member, by passing rescind.AckLocal. That level in the policy skips only the waits for the registered replicas and
// the followers.
func partiesOfLogout(level ackLevel, mode store.WriteMode, hasFollowers bool) parties {
	asksForLocal := level.isNamed && level.ack == rescind.AckLocal
	switch {
	case asksForLocal && level.isNamedByCall: // The caller may wait at a later write; see reliesOnLaterWrite.
		return enoughNodes
	case asksForLocal, mode != store.ModeDatabase:
		return everyMember | enoughNodes
	case hasFollowers:
		return registeredReplicas | ownFollowers | everyMember | enoughNodes
	}
	return registeredReplicas | everyMember | enoughNodes
}

// partiesOfRefresh returns the parties for which the record of a refresh waits. It ends no session, so it never waits
// for the registered replicas or the followers.
func partiesOfRefresh(level ackLevel, mode store.WriteMode) parties {
	// A member with a disk stays listed while it is down, and would slow every refresh.
	hasDisks := mode == store.ModeDisks || mode == store.ModeNamedDisks
	if hasDisks || level.isNamed {
		return enoughNodes
	}
	return everyMember | enoughNodes
}

// asksAll reports whether every replica of a large fleet should acknowledge the record at once, without a further
// request. In any other cluster, the peers acknowledge every record anyway.
func (r requirements) asksAll() bool {
	return r.awaits.has(registeredReplicas) || store.DependsOnMembers(r.level)
}

const (
	// storageGrace is how long a write keeps waiting for this node's own storage after the caller's deadline has
	// passed. Giving up sooner would leave the caller unsure whether the revocation was stored.
	storageGrace = time.Second

	// ackTimeout limits the wait for other nodes when the caller's context has no deadline.
	ackTimeout = 5 * time.Second
)

// await waits until a proposed record meets its requirements, or the write has failed.
//
// The time limit of each wait counts from the end of the previous one. Acknowledgements arrive meanwhile, so a write
// that all parties answer takes only as long as the slowest of them. The parties that acknowledge share the channel
// waiter.confirmed, which is closed once all of them have answered or been given up. So the caller wakes only once.
func (w *writer) await(ctx context.Context, waiter *ackWaiter) error {
	if err := w.awaitStored(ctx, waiter); err != nil {
		return err
	}

	// Start the wait for the followers now, so that it overlaps the wait for the replicas. The leases of both expire
	// within the same 400 ms.
	var followersHaveIt <-chan struct{}
	if waiter.awaits.has(ownFollowers) {
		followersHaveIt = w.followers.enforced()
	}
	if waiter.awaits.has(registeredReplicas) {
		w.awaitRegistered(ctx, waiter)
	}
	if waiter.awaits.has(ownFollowers) {
		if err := w.awaitFollowers(ctx, followersHaveIt); err != nil {
			w.acks.Leave(waiter)
			return err
		}
	}
	if waiter.awaits.has(everyMember) {
		w.awaitEveryMember(ctx, waiter)
	}
	if waiter.awaits.has(enoughNodes) {
		return w.awaitEnoughNodes(ctx, waiter)
	}
	return nil
}

// awaitStored waits until this node has stored a proposed record. It waits up to storageGrace beyond the deadline of
// ctx, because it cannot tell the caller the outcome until the storage has answered. An outage of the storage ends the
// wait at once.
func (w *writer) awaitStored(ctx context.Context, waiter *ackWaiter) error {
	if _, bounded := ctx.Deadline(); bounded {
		var cancel context.CancelFunc
		ctx, cancel = extendDeadline(ctx, storageGrace)
		defer cancel()
	}
	for {
		changed, outage := w.store.Log.Outage()
		if outage != nil {
			select {
			case <-waiter.stored:
				return nil
			default:
				w.acks.Leave(waiter)
				return outage
			}
		}
		select {
		case <-waiter.stored:
			return nil
		case <-changed:
		case <-w.life.failed:
			return w.life.unavailable()
		case <-w.life.stopped:
			return rescind.ErrClosed
		case <-ctx.Done():
			w.acks.Leave(waiter)
			return fmt.Errorf("wait for the store: %w", context.Cause(ctx))
		}
	}
}

// awaitRegistered waits until the registered replicas have acknowledged the record, for at most the length of a lease
// (400 ms). By then, every lease that began before the commit has expired. Each replica has then read the record, or
// delays its checks until it has. A replica that registers later reads the record before its first check.
//
// The caller's context cannot shorten this wait, or the call would report success before every replica enforces the
// record.
//
// A logout waits the full time if a replica has neither gossip nor NATS, because that replica cannot acknowledge. It
// also does so while the table of registrations may lack a replica that holds a lease. This node assumes that for 4 s,
// or 20 s among 40 or more replicas, after it has noticed one of these signs: its own row is missing or was not renewed
// for 20 s, rows are lost, or the database's clock has jumped.
func (w *writer) awaitRegistered(ctx context.Context, waiter *ackWaiter) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), freshness.Window)
	defer cancel()

	// If the list is not known to be complete, no acknowledgement can end the wait.
	if replicas, isComplete := w.store.Registry.Registered(ctx); isComplete {
		w.acks.SetRegistered(waiter, replicas)
	}
	if !awaitClosed(ctx, waiter.confirmed) {
		w.acks.GiveUp(waiter, registeredReplicas)
	}

	// Report the result even if no replica was late, because that clears the registry's suspicion of earlier late ones.
	if isLate, isKnown := waiter.LateRegistered(); isKnown {
		w.deadlines.note(w.store.Registry.NoteLate(isLate), freshness.Window)
	}
}

// awaitEveryMember waits for at most 250 ms until the members of awaitedReplicas have acknowledged the record. With a
// shared log, those are only the replicas in memory, so there are usually none.
func (w *writer) awaitEveryMember(ctx context.Context, waiter *ackWaiter) {
	if awaitClosedWithin(ctx, waiter.confirmed, gossip.UrgentFor) {
		return
	}
	w.acks.GiveUp(waiter, everyMember)
	if ctx.Err() == nil { // A client's short timeout says nothing about the replicas.
		w.deadlines.note(waiter.LateMembers(), gossip.UrgentFor)
	}
}

// awaitEnoughNodes waits until ackWaiter.isDurable is true. It fails when ctx ends, or after ackTimeout if ctx has no
// deadline.
func (w *writer) awaitEnoughNodes(ctx context.Context, waiter *ackWaiter) error {
	var isConfirmed bool
	if _, hasDeadline := ctx.Deadline(); hasDeadline {
		isConfirmed = awaitClosed(ctx, waiter.confirmed)
	} else {
		isConfirmed = awaitClosedWithin(ctx, waiter.confirmed, ackTimeout)
	}

	if !isConfirmed {
		w.acks.Leave(waiter)
		return rescind.ErrUnconfirmed
	}
	return nil
}

// missedDeadlines counts the replicas that did not acknowledge a logout in time, and logs at most one such logout a
// minute. It logs at the level Info, because any start or crash of a replica can cause a miss. Package database warns
// if a replica keeps missing. missedDeadlines is safe for concurrent use.
type missedDeadlines struct {
	state    *nodeState
	counters *counters
	log      *slog.Logger

	mu     sync.Mutex // mu guards misses.
	misses store.Episode
}

// note takes the replicas that had not acknowledged a logout when its wait ended.
func (d *missedDeadlines) note(late []gossip.Origin, waited time.Duration) {
	if len(late) == 0 {
		return
	}
	d.counters.MissedDeadlines.Add(uint64(len(late)))

	d.mu.Lock()
	isDue := d.misses.IsDue(steady(), time.Minute)
	d.mu.Unlock()
	if isDue {
		d.log.Info("a logout was slow, because some replicas did not acknowledge it",
			"waited", waited.String(), "replicas", len(late), "replica", store.NameAmong(d.state.members(), late[0]))
	}
}

// awaitClosed waits until c is closed or ctx ends, and reports whether c is closed.
func awaitClosed(ctx context.Context, c <-chan struct{}) bool {
	if isClosed(c) { // A select would choose at random if ctx has ended too.
		return true
	}
	select {
	case <-c:
		return true
	case <-ctx.Done():
		return false
	}
}

// awaitClosedWithin is awaitClosed with a time limit.
func awaitClosedWithin(ctx context.Context, c <-chan struct{}, limit time.Duration) bool {
	if isClosed(c) { // This is the usual case, which needs no timer.
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return awaitClosed(ctx, c)
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// extendDeadline returns a context whose deadline is the deadline of ctx plus the duration extra. Cancelling ctx still
// cancels the returned context at once.
func extendDeadline(ctx context.Context, extra time.Duration) (context.Context, context.CancelFunc) {
	deadline, _ := ctx.Deadline()
	extended, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline.Add(extra))
	stop := context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			cancel()
		}
	})
	return extended, func() { stop(); cancel() }
}
