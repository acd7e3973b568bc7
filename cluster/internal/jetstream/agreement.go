package jetstream

import (
	"time"

	"rescind"
	"rescind/cluster/internal/store"
	"rescind/gossip"
)

// The member has the rules for nodes that share a log, so a stream adds little to them.

func (l *Store) Start(cfg gossip.Config) (*gossip.Core, error) { return l.cfg.NewCore(cfg), nil }
func (*Store) Step(*gossip.Core)                               {}
func (*Store) HandOver(time.Duration, bool) string             { return "" }

func (*Store) Ready(*gossip.Core, *store.View) store.Readiness {
	return store.Readiness{Verdict: store.AfterCatchingUp}
}

// Observe limits the staleness bound by the latest read of the stream.
func (l *Store) Observe(core *gossip.Core, v *store.View) store.Standing {
	s := store.StandingAmongPeers(core, v.At)
	s.AsOf = min(s.AsOf, v.ReadAsOf)
	s.IsBounded = s.IsBounded && s.AsOf > 0
	s.InTouchAt = v.ReadAsOf
	s.WhyOutOfTouch = "it cannot read the stream of revocations, or does not reach a member with another store"
	s.Warnings = l.warnings()
	return s
}

// Positions are never gapless, because the stream's records arrive in no particular order.
func (*Store) Positions(core *gossip.Core) ([]gossip.StreamProgress, bool) { return core.Held(), false }

func (*Store) Voters(_ rescind.Ack, listed map[gossip.Origin]string) map[gossip.Origin]string {
	return listed
}
