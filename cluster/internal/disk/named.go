package disk

import (
	"crypto/rand"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"rescind/cluster/internal/store"

	"rescind"
	"rescind/gossip"
	"rescind/internal/storage/durable"
)

// namedDisks is the store.Agreement and the store.Quorum of the members that Config.Members lists.
//
// A node needs a majority of the listed members to become ready or to satisfy ack=majority. No timeout waives that
// requirement.
type namedDisks struct {
	disks
	dir durable.Disk

	quorum   *gossip.Quorum // The cached result of NamedMembers.Quorum.
	cachedAt time.Duration  // When the cached result was computed, on the monotonic clock.

	// This node numbers its own records in sequence. A majority of Config.Members has stored every record up to
	// storedByMajority, and all have stored every record up to storedByAll. Only the event loop writes them.
	storedByMajority, storedByAll atomic.Uint64

	unready store.Episode
}

// quorumEvery is how often a ready node recomputes the quorum state that Status shows.
const quorumEvery = 100 * time.Millisecond

// Start creates the protocol core. It gives the core both Config.Members and the membership state that an earlier run
// stored in the data directory, if there is any.
func (m *namedDisks) Start(cfg gossip.Config) (*gossip.Core, error) {
	members := &gossip.Membership{Names: m.cfg.Members, Bootstrap: m.cfg.Bootstrap}
	rand.Read(members.Fresh[:]) // rand.Read never fails.
	stored, err := m.dir.MemberConfig()
	if err != nil {
		return nil, err
	}
	if stored == nil {
		members.HasDynamicRecords = len(cfg.Watermarks) > 0 || m.member.Len() > 0 || cfg.Previous.Seq > 0
	} else if members.State, err = gossip.DecodeMemberConfigState(stored); err != nil {
		return nil, err
	}
	cfg.Members = members
	return m.cfg.NewCore(cfg), nil
}

func (m *namedDisks) Ready(core *gossip.Core, v *store.View) store.Readiness {
	var reasons []store.Reason
	q := m.quorumAt(core, v.At)
	switch {
	case q.Blocked != "":
		reasons = []store.Reason{{Kind: store.ReasonNoMajority, Text: q.Blocked}}
	case !v.Synced:
		reasons = []store.Reason{store.Because(store.ReasonSynchronising, "synchronising with a majority of the members")}
	case q.Reached < q.Need:
		reasons = []store.Reason{store.Because(store.ReasonNoMajority,
			"no majority: of %d members, this node reaches %d and needs %d; missing: %s",
			q.Size, q.Reached, q.Need, strings.Join(q.Missing, ", "))}
	}
	if m.unready.Lasted(v.At, !v.Synced) >= store.UnreadyEvery && m.unready.IsDue(v.At, store.LastingAfter) {
		m.logUnready(reasons[0], q)
	}
	if v.Synced {
		return store.Readiness{Verdict: store.Ready, Reasons: reasons}
	}
	return store.Readiness{Verdict: store.NotReady, Reasons: reasons}
}

// logUnready reports why the start takes long. The transports' own warnings would suggest that a seed is to blame.
func (m *namedDisks) logUnready(why store.Reason, q *gossip.Quorum) {
	stored := q.Names
	if q.Before != nil {
		stored = q.Before
	}

	isDropped := func(name string) bool { return !slices.Contains(m.cfg.Members, name) }
	if q.Reached > len(stored)/2 || !slices.ContainsFunc(stored, isDropped) {
		m.cfg.Logger.Warn("not ready: " + why.Text)
		return
	}
	m.cfg.Logger.Warn(
		"not ready: the data directory belongs to a cluster with other members, and needs a majority of them",
		"stored", strings.Join(stored, ","),
		"configured", strings.Join(m.cfg.Members, ","),
		"cure", "set cluster.members to the stored list, and start those members with their data directories; then "+
			"remove fewer than half of them at a time")
}

func (m *namedDisks) Confirms(w store.Write) bool {
	switch w.Level {
	case rescind.AckMajority:
		return m.storedByMajority.Load() >= w.Seq
	case rescind.AckAll:
		return m.storedByAll.Load() >= w.Seq
	}
	return len(w.Origins) >= int(w.Level)
}

// Track refreshes storedByMajority and storedByAll, which say how far the members have stored this node's
// records. It reports whether either number has changed.
func (m *namedDisks) Track(core *gossip.Core) (changed bool) {
	majority, all := core.Named().Majority()
	changed = m.storedByMajority.Swap(majority) != majority
	return m.storedByAll.Swap(all) != all || changed
}

func (m *namedDisks) Observe(core *gossip.Core, v *store.View) store.Standing {
	s := store.StandingAmongPeers(core, v.At)
	s.Named = m.quorumAt(core, v.At)
	for _, note := range s.Named.Notes {
		s.Warnings = append(s.Warnings, store.Reason{Kind: store.ReasonMembers, Text: note})
	}
	return s
}

// quorumAt returns the quorum state. While the node is ready, that state can be up to quorumEvery old.
func (m *namedDisks) quorumAt(core *gossip.Core, now time.Duration) *gossip.Quorum {
	if m.quorum == nil || now-m.cachedAt >= quorumEvery || !m.member.IsReady() {
		q, _ := core.Named().Quorum(now)
		m.quorum, m.cachedAt = &q, now
	}
	return m.quorum
}
