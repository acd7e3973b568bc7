package membermetrics

import (
	"math"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/internal/base/telemetry/promtable"
)

// These constants limit how many peers get their own series. Peer names come from the network, so a cluster whose
// pods come and go would otherwise flood the monitoring system. Peers beyond a limit share one label. A histogram
// takes 17 series.
const (
	MaxPeers       = 256
	MaxPeerWindows = 32
)

// otherPeers is the label of the shared series. It is not a valid host name.
const otherPeers = "(other)"

var ofPeerWindows = []metric[status]{
	{"peer_propagation_seconds", "The same as rescind_propagation_seconds, for one peer.", "peer",
		func(s status, put put) {
			for name, w := range s.windows {
				put(w, name)
			}
		}},
}

var ofPeer = []metric[peer]{
	{
		"staleness_seconds",
		"Upper bound on this node's staleness relative to one peer; +Inf until it is measured.",
		"peer",
		func(p peer, put put) { put(p.staleness, p.name) }},
	{
		"clock_skew_seconds",
		"How far a peer's wall clock is ahead of this node's; 0 until it is measured.",
		"peer",
		func(p peer, put put) { put(p.skew, p.name) }},
	{
		"peer_behind_records",
		"Revocations that a peer has announced and this node has not received yet.",
		"peer",
		func(p peer, put put) { put(p.behind, p.name) }},
	{"peer_unacknowledged_records", "Revocations from this node that a peer has not acknowledged yet.", "peer",
		func(p peer, put put) { put(p.unacked, p.name) }},
}

// peer combines the members that have one name. Two members can share a name, for example after a data directory was
// lost, and a second series with that name would make the whole scrape fail.
type peer struct {
	name            string
	staleness, skew float64 // the worst of them
	behind, unacked uint64
}

// count counts the members by state and reports the progress of each member that has not left.
func (s *status) count() {
	if s.Follows != nil {
		return // it sees no members, which must not look like an empty cluster
	}
	s.states = map[cluster.MemberState]int{cluster.MemberAlive: 0, cluster.MemberUnreachable: 0, cluster.MemberLeft: 0}
	s.peers, s.windows = make(map[string]peer), make(map[string]rescind.Histogram)
	for _, m := range s.Members {
		if _, known := s.states[m.State]; known {
			s.states[m.State]++
		}
		// A member that left gracefully can't acknowledge anything any more.
		if m.State == cluster.MemberLeft {
			continue
		}
		name := peerLabel(s.peers, m.Name, MaxPeers)
		if s.isQuiet(m) && m.ClockSkew.Abs() < time.Second {
			name = otherPeers // A series for each pair of replicas would grow with the square of the fleet.
		}
		p := s.peers[name]
		p.name = name
		p.staleness = max(p.staleness, promtable.Age(m.Staleness, m.Known))
		if skew := m.ClockSkew.Seconds(); math.Abs(skew) >= math.Abs(p.skew) {
			p.skew = skew
		}
		p.behind += m.Behind
		p.unacked += m.Unacked
		s.peers[name] = p
		if name = peerLabel(s.windows, m.Name, MaxPeerWindows); len(m.Window.Counts) > 0 {
			s.windows[name] = s.windows[name].Plus(m.Window)
		}
	}
}

// isQuiet reports whether m is a replica of a large fleet that this node knows only from its registration.
func (s *status) isQuiet(m cluster.Member) bool {
	return s.Store.SQL && m.Protocol == 0 && m.Known && m.State == cluster.MemberAlive
}

// stateLabel returns what state is called in metrics: as in the glossary. The name in
// JSON is older, and programs rely on it.
func stateLabel(state cluster.MemberState) string {
	if state == cluster.MemberUnreachable {
		return "unreachable"
	}
	return string(state)
}

// peerLabel returns the label of a member: its name, unless limit others have
// labels of their own.
func peerLabel[T any](seen map[string]T, name string, limit int) string {
	name = promtable.Label(name)
	if _, ok := seen[name]; !ok && len(seen) >= limit {
		return otherPeers
	}
	return name
}
