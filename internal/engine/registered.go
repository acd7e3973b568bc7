package engine

import (
	"context"
	"slices"

	"rescind"
	"rescind/gossip"
	"rescind/internal/rules"
	"rescind/internal/storage/sqllog"
)

// With Config.SQL, every replica registers in the database, and the replicas join each other at the registered
// addresses. A logout returns when all registered replicas have acknowledged it, or sqllog.FreshFor after its commit.
// By then every replica has read the logout, or delays its checks until it has. The exception is a replica that has
// stopped delaying checks because its reads are slow or fail. A replica that registers later reads the logout before it
// answers a check. In a large fleet, nobody acknowledges, and a logout always takes sqllog.FreshFor.

// registeredWait is one call's wait for the registered replicas. The mutex of the call's ackWaiter guards it.
type registeredWait struct {
	database *databaseStorage
	isKnown  bool            // The replicas have been read, or the call has stopped waiting for them.
	lacking  []gossip.Origin // These replicas have not acknowledged the record.
}

// waitForRegistered extends waiter, so that its call waits for the registered replicas as well as for its ack level. It
// changes nothing and returns nil in three cases: the node has no database, the write is no logout, or the call or the
// policy explicitly asks for rescind.AckLocal.
func (w *writer) waitForRegistered(
	ctx context.Context, record rescind.Record, waiter *ackWaiter, ack rescind.Ack,
) *registeredWait {
	database := w.state.database
	isNamed := ack != rescind.AckDefault || w.isAckConfigured.Load()
	asksForLocal := isNamed && w.replica.Ack(ack) == rescind.AckLocal
	if database == nil || !isLogout(ctx, record) || asksForLocal {
		return nil
	}

	r, hasEnough := &registeredWait{database: database}, waiter.need
	waiter.need = func(w *ackWaiter) bool {
		r.lacking = slices.DeleteFunc(r.lacking, func(o gossip.Origin) bool { return slices.Contains(w.origins, o) })
		return r.isKnown && len(r.lacking) == 0 && hasEnough(w)
	}
	return r
}

// isLogout reports whether a write ends something that its caller expects every replica to refuse at once. That is not
// so for the rows of an import, or for the records of a refresh. A write that a follower forwards loses the mark of a
// refresh, so every counter is treated as a refresh. The exception is rescind.MaxCounter, by which an issuer ends a
// session when the list is full.
func isLogout(ctx context.Context, record rescind.Record) bool {
	if value, isCounter := record.Counter(); isCounter {
		return value == rescind.MaxCounter
	}
	return !rules.IsImport(ctx) && !rules.IsRefresh(ctx)
}

// await blocks until the registered replicas have acknowledged the record, or for sqllog.FreshFor. The record must
// already be stored. The end of ctx does not shorten the wait, because the call would then report success before every
// replica enforces the record.
func (r *registeredWait) await(ctx context.Context, waiter *ackWaiter, acks *ackTracker) {
	waiting, cancel := context.WithTimeout(context.WithoutCancel(ctx), sqllog.FreshFor)
	defer cancel()
	waitFor := func(peers []sqllog.Peer) (isDone bool) {
		waiter.mu.Lock()
		defer waiter.mu.Unlock()
		r.isKnown, r.lacking = true, nil
		for _, p := range peers {
			r.lacking = append(r.lacking, gossip.Origin(p.Origin))
		}
		waiter.settle()
		return waiter.done
	}
	if peers, isComplete := r.database.CurrentPeers(waiting); isComplete {
		waitFor(peers)
	}
	select {
	case <-waiter.confirmed:
	case <-waiting.Done():
	}
	if waitFor(nil) {
		acks.Leave(waiter)
	}
}

// defaultBinds returns the addresses on which gossip tries to listen, in order, if Config.SQL is set and Gossip.Bind is
// empty. Loopback is for a host that has no address to advertise.
func (g *Gossip) defaultBinds() []string {
	if g.Advertise != "" {
		return []string{":7946"}
	}
	return []string{":7946", ":0", "127.0.0.1:0"}
}
