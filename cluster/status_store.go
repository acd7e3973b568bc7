package cluster

import (
	"cmp"
	"slices"

	"rescind/gossip"
	"rescind/internal/protocol/fleet"
	"rescind/internal/storage/durable"
)

// fillStoreStatus sets the fields of s that depend on the store. v is nil while the node loads.
func (n *Node) fillStoreStatus(s *Status, v *view) {
	report := n.store.Log.Report()
	s.Store = storeStatsOf(report.Stats)
	s.Store.SQL = n.store.Tables != nil
	s.Store.CheckWaits = report.CheckWaits
	s.UsesLeases = n.store.Leases != nil
	s.Guaranteed = report.IsGuaranteed
	s.Unresponsive = report.Unresponsive
	s.InMemory = n.store.Volatile != nil
	if n.state.isNamed {
		s.Bound = BoundMajority
	}
	if n.store.Registry != nil {
		s.Room = fleet.MaxReplicas - 1
	}
	s.addReplicas(report.Replicas)

	switch {
	case v == nil:
		s.Reasons = []Reason{report.Loading}
	case v.Named != nil:
		s.Quorum = quorumOf(v.Named)
	case v.Count != nil:
		s.Provisional = v.Count.Provisional
		s.Minority = v.Count.Minority
		if v.Count.AcksByMajority {
			s.Bound = BoundMajority
		}
	}
}

// addReplicas lists each running replica of a large fleet as a live member, unless its heartbeats say more.
func (s *Status) addReplicas(replicas []gossip.Member) {
	if len(replicas) == 0 {
		return
	}

	listed := make(map[string]int, len(s.Members))
	for i, m := range s.Members {
		listed[m.Origin] = i
	}
	for _, r := range replicas {
		member := Member{
			Name: r.Name, Origin: r.Origin.String(), Epoch: s.Epoch, State: MemberAlive,
			Staleness: r.Staleness, Known: true, ClockSkew: r.Skew,
		}
		if i, isListed := listed[member.Origin]; !isListed {
			s.Members = append(s.Members, member)
		} else if s.Members[i].State == MemberUnreachable {
			s.Members[i] = member
		}
	}
	slices.SortStableFunc(s.Members, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
}

func storeStatsOf(st durable.Stats) StoreStats {
	return StoreStats{
		DiskBytes: st.DiskBytes, LogBytes: st.LogBytes, FreeBytes: st.FreeBytes, Capacity: st.Capacity, Syncs: st.Syncs,
		SharedBytes: st.SharedBytes, SharedLimit: st.SharedLimit, Losses: st.Losses, Rewritten: st.Rewritten,
		Strangers:      st.Skipped + st.Duplicates,
		SlowOperations: st.SlowOperations, BackgroundErrors: st.BackgroundErrors, Crowded: st.Crowded,
	}
}
