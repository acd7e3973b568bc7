package transport

import (
	"strings"
	"testing"

	"rescind/internal/network/delivery"
	"rescind/internal/testing/fixtures"
)

// On an open network, both members report that all paths work.
func TestPathsAreChecked(t *testing.T) {
	t.Parallel()
	a := startGossip(t, 1, nil)
	b := startGossip(t, 2, nil, a.Addr())
	awaitMembers(t, 1, a, b)
	for _, m := range []peerNode{a, b} {
		fixtures.Eventually(t, "the path is whole", func() bool {
			paths := m.Paths()
			return len(paths) == 1 && paths[0].Known && paths[0].Works() && len(paths[0].Missing()) == 0
		})
	}
	if s := a.Status(); s.Advertised != a.Addr() || s.Unreached != "" {
		t.Errorf("%+v", s)
	}
}

// A node does not join if its advertised address is unreachable or belongs to another member, and it reports why.
func TestUnreachableMemberDoesNotJoin(t *testing.T) {
	t.Parallel()
	nowhere := freeAddr(t)
	seed := startGossip(t, 1, nil)
	other := startGossip(t, 2, nil, seed.Addr())
	awaitMembers(t, 1, seed, other)
	for advertise, why := range map[string]string{nowhere: "refused", other.Addr(): "another member answers"} {
		lost := startGossip(t, 3, func(c *MemberlistConfig) { c.Advertise = advertise }, seed.Addr())
		fixtures.Eventually(t, "it says that it is not reached", func() bool { return lost.Status().Unreached != "" })
		if s := lost.Status(); !strings.Contains(s.Unreached, advertise) || !strings.Contains(s.Unreached, why) ||
			s.Members != 0 || s.Advertised != advertise {
			t.Errorf("%+v", s)
		}
		if n := seed.Status().Members; n != 1 {
			t.Errorf("the seed has %d members", n)
		}
	}
}

// If UDP to a member is blocked, small messages share TCP connections. If TCP is blocked, Send refuses large
// messages, so that the caller can use another transport or smaller messages.
func TestStreamsCarryWhatDatagramsDoNot(t *testing.T) {
	t.Parallel()
	a := startGossip(t, 1, nil)
	b := startGossip(t, 2, nil, a.Addr())
	awaitMembers(t, 1, a, b)
	to := a.roster.find(2)
	fixtures.Eventually(t, "the path is known", func() bool { return to.path.Load() != nil })
	to.path.Store(&delivery.Path{Known: true, TCPOut: true})
	if !to.streamsOnly() {
		t.Fatal("datagrams are used")
	}
	for i := range 200 {
		a.Broadcast(big(20 + i))
	}
	// Accept any order, because a path check may meanwhile find that UDP works.
	arrived := make(map[int]bool)
	fixtures.Eventually(t, "all have arrived", func() bool {
		for _, msg := range b.in.drain() {
			arrived[len(msg)] = true
		}
		for i := range 200 {
			if !arrived[20+i] {
				return false
			}
		}
		return true
	})
	to.path.Store(&delivery.Path{Known: true, UDPOut: true})
	if a.Limit(2) != MaxDatagram || a.Send(2, big(MaxDatagram+1)) {
		t.Error("a large message is taken that no stream can carry")
	}
	if !a.Send(2, big(50)) {
		t.Error("a small message is refused")
	}
	b.in.await(t, big(50))
}
