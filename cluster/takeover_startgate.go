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
// A stored start time ends every older token for good. That is right for a new store, whose users come from that list.
// But a store that is in use may only have met another service that started first, with an empty list. Such a store
// takes a later start time only after an operator has ended the older tokens.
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

// observe takes the members that a starting node knows. An empty disk that joins running members is not a new store,
// because they would copy its start time. The node may still accept the start time that those members have accepted,
// as when several replicas get disks at once.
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

// startRecords implements gossip.Store.StartRecords.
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

// hasEndedTokensBefore reports whether the older tokens of all issuers are revoked, or the operator has run the command
// that startGate.reason recommends. That command names one issuer, and is recognised by its time.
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
