// Package memory keeps the list only in the memory of the running replicas. It must never know package cluster.
//
// A logout waits up to 250 ms for every replica that holds the list, and lasts while one of them runs. A list that
// starts empty refuses the tokens from before its start time, so that a total restart undoes no logout, except before
// Config.EmptyUntil. The protocol core counts the running replicas, and makes all decisions that depend on them
// (gossip.Decisions). This package gives the core its facts, and explains its decisions to operators. The node has a
// new ID at every start.
package memory

import (
	"context"
	"time"

	"rescind"
	"rescind/cluster/internal/store"
	"rescind/filter"
	"rescind/gossip"
	"rescind/internal/protocol/identity"
	"rescind/internal/storage/durable"
)

// Config describes a replica in memory. Its own fields are those of cluster.Config.
type Config struct {
	store.Settings

	EmptyUntil time.Time
	MaxMembers int
}

// replicas is every part of the store.Store that Open returns.
type replicas struct {
	cfg      Config
	member   store.Member
	self     gossip.Origin
	surveyor *surveyor

	// Only the loop uses the fields below.
	problems    replicaProblems
	listStart   rescind.Millis // This start time was logged last.
	announcedAt time.Duration  // This node first held a list at this tick, or 0. All heartbeats since then say so.
}

// Open returns a store with a new ID.
func Open(cfg Config, member store.Member) store.Store {
	key := identity.New()
	m := &replicas{
		cfg: cfg, member: member, self: gossip.Origin(key.Origin()),
		surveyor: &surveyor{member: member, wake: make(chan struct{}, 1)},
		problems: replicaProblems{log: cfg.Logger},
	}
	return store.Store{
		Identity:  durable.Identity{Origin: key.Origin(), Key: key, Epoch: 1},
		WriteMode: store.ModeMemory, Log: m, Agreement: m, Quorum: m, Volatile: m,
	}
}

// Load starts the expiry clock at the wall clock's time. Without a stored time, a node would expire nothing during its
// first hour, and replicas that live for less than an hour would pass on a list that only grows.
func (m *replicas) Load(context.Context, *filter.Set, func(rescind.Record)) (store.Loaded, error) {
	return store.Loaded{Clock: durable.Clock{ExpiryTime: rescind.MillisOf(m.cfg.Now())}}, nil
}

func (*replicas) Commit(context.Context, durable.Batch) error { return nil }
func (*replicas) Outage() (<-chan struct{}, error)            { return nil, nil }
func (*replicas) Superseded(bool, uint64) error               { return nil }
func (*replicas) Close() error                                { return nil }

func (*replicas) Report() store.Report {
	return store.Report{Loading: store.Because(store.ReasonLoading, "starting")}
}

// Run takes the surveys that the core asks for.
func (m *replicas) Run(ctx context.Context) error {
	if m.cfg.HasPeers {
		m.surveyor.run(ctx)
	}
	return nil
}

func (*replicas) Positions(core *gossip.Core) ([]gossip.StreamProgress, bool) {
	return core.Held(), core.Gapless()
}

// Voters are only the live members.
func (m *replicas) Voters(_ rescind.Ack, listed map[gossip.Origin]string) map[gossip.Origin]string {
	for _, member := range m.member.Members() {
		if !member.Alive {
			delete(listed, member.Origin)
		}
	}
	return listed
}

// Track has nothing to note, because Confirms depends only on the published count.
func (*replicas) Track(*gossip.Core) bool { return false }

func (m *replicas) Confirms(w store.Write) bool {
	return m.member.View().Count.Confirms(w.Level, w.Origins)
}

func (m *replicas) Obstacle(level rescind.Ack) string {
	if v := m.member.View(); v != nil && m.cfg.HasPeers {
		return v.Count.Obstacle(level)
	}
	return ""
}
