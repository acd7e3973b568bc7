package cluster

import (
	"fmt"
	"time"

	"rescind/cluster/internal/store"

	"rescind"
	"rescind/filter"
	"rescind/gossip"
	"rescind/internal/replica"
)

// startGate decides whether a store takes over the start time of a list in memory.
//
// A stored start time permanently revokes every older token. That is right for a new store, whose users come from the
// list in memory. But if the store is already in use, the replicas in memory may be another service that has just
// started with an empty list, and their start time would log out all of the store's users. So a store in use accepts a
// later start time only after an operator has revoked the older tokens.
//
// Only the loop calls its methods.
type startGate struct {
	cfg     Config
	set     *filter.Set
	replica *replica.Replica

	commandFlags string // See store.Store.

	// usedSince is 0 while the store is new. The store is in use if it held a list when this node started, or if this
	// node has joined members with a store. usedSince is then the earliest start time that any of them has had, so a
	// start time up to usedSince ends no token that they accept.
	usedSince rescind.Millis

	// refused is the start time that was refused at refusedAt. It is 0 if the latest one was accepted.
	refused   rescind.Millis
	refusedAt time.Duration
}

// refusalLasts is how long a refusal is reported. The core asks far more often while it reaches the list.
const refusalLasts = 3 * time.Second

// observe marks the store as in use if a starting node meets a running member that serves from a store. Even an empty
// disk is then not a new store, because those members would copy any start time that it accepts. The node may still
// accept the start time that those members have accepted, as when several replicas get disks at once.
func (g *startGate) observe(members []gossip.Member) {
	for _, m := range members {
		if servesFromStore := m.Alive && m.Synced && !m.InMemory; servesFromStore {
			g.markInUse(max(m.ListStart, gossip.Always)) // A member that refuses a start time announces none.
		}
	}
}

// markInUse notes that the store serves users whose tokens may be as old as since.
func (g *startGate) markInUse(since rescind.Millis) {
	if !g.isInUse() || since < g.usedSince {
		g.usedSince = since
	}
}

func (g *startGate) isInUse() bool { return g.usedSince != 0 }

// startRecords implements gossip.Store.StartRecords. It returns the records that store the start time of a list in
// memory, or nil if the gate refuses that time.
func (g *startGate) startRecords(start rescind.Millis) []rescind.Record {
	isLater := start > max(g.replica.Start(), g.usedSince)
	if g.isInUse() && isLater && !g.hasEndedTokensBefore(start) {
		g.refused = start
		g.refusedAt = steady()
		return nil
	}

	g.refused = 0
	return g.replica.StartRecords(start, g.cfg.Issuers, g.cfg.Now())
}

// hasEndedTokensBefore reports whether an operator has revoked the tokens from before start. Either of these counts:
//
//   - Every issuer in Config.Issuers has a revocation that covers those tokens.
//   - One issuer has such a revocation with a cutoff less than a second after start. That is the result of the command
//     that startGate.reason recommends, which names only one issuer.
func (g *startGate) hasEndedTokensBefore(start rescind.Millis) bool {
	hasEndedAll := len(g.cfg.Issuers) > 0
	for _, issuer := range g.cfg.Issuers {
		record, _ := g.set.Lookup(g.replica.Digest(rescind.Key{Scope: rescind.ScopeIss, Issuer: issuer, ID: issuer}))
		hasEnded := record.IssuedBefore >= start-1
		if hasEnded && record.IssuedBefore < start.Add(time.Second) {
			return true
		}
		hasEndedAll = hasEndedAll && hasEnded
	}
	return hasEndedAll
}

func (g *startGate) isRefusing(now time.Duration) bool {
	return g.refused != 0 && now-g.refusedAt < refusalLasts
}

// reason names both fixes for a refusal.
func (g *startGate) reason() Reason {
	start := g.refused.Time().UTC().Format(time.RFC3339)
	return store.Because(ReasonOtherStore, "members in memory hold a list that started at %s, and this node's store is "+
		"already in use; it does not take that start time, which would end every older session. If those members are "+
		"other services, stop them, and make them followers with cluster.follow (in Go: package follower). If they have "+
		"served this store's users, as after a rollback, the store may lack logouts: end the older tokens with %s",
		start, g.command())
}

func (g *startGate) command() string {
	if len(g.cfg.Issuers) == 0 {
		return "'rescind backup' at one of those members, and 'rescind restore' at this node"
	}
	cutoff := (g.refused - 1).Time().UTC().Format(time.RFC3339Nano) // A revocation covers its cutoff too.
	return fmt.Sprintf("'rescind revoke%s --scope iss --iss %s --issued-before %s'",
		g.commandFlags, g.cfg.Issuers[0], cutoff)
}
