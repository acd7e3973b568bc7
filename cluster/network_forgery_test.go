package cluster

import (
	"fmt"
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/protocol/identity"
	"rescind/internal/testing/fixtures"
)

// A holder of the cluster key sends every node one message in a member's name, or about that member. No node stops, and
// every node still counts that member.
func TestRogueMessageStopsNobody(t *testing.T) { inVirtualTime(t, testRogueMessageStopsNobody) }

func testRogueMessageStopsNobody(t *testing.T) {
	r := newRig(t, 3, true, false)
	fixtures.Eventually(t, "all to count", func() bool {
		for _, n := range r.nodes {
			if st := n.Status(); len(st.Members) != 2 || !st.Staleness.Known {
				return false
			}
		}
		return true
	})
	const huge = 1 << 62
	victim, rogue := r.nodes[2].store.Identity, identity.New()
	var views []gossip.VectorEntry
	for i := range gossip.Origin(500) {
		views = append(views, gossip.VectorEntry{Origin: 1 + i, At: gossip.Position{Epoch: huge, Seq: 1}, Counts: true})
	}
	views = append(views, gossip.VectorEntry{
		Origin: gossip.Origin(victim.Origin), At: gossip.Position{Epoch: huge, Seq: huge}, Based: true, Left: true,
	})
	for _, m := range []gossip.Message{
		{From: gossip.Origin(victim.Origin), Epoch: huge, Body: &gossip.Leave{}},
		{From: gossip.Origin(victim.Origin), Epoch: victim.Epoch, Body: &gossip.Leave{}},
		{From: gossip.Origin(rogue.Origin()), Epoch: 1, Body: &gossip.Heartbeat{N: 1, Name: "rogue", Vector: views}},
	} {
		m.Clock = rescind.MillisOf(time.Now())
		m.Sign(rogue)
		for _, n := range r.nodes {
			n.network.receive("gossip", n.network.sealer.Seal(m.Append(nil)))
		}
	}
	for i, n := range r.nodes {
		fixtures.Eventually(t, "the rogue to be forgotten", func() bool { return len(n.Status().Members) == 2 })
		if err := n.Err(); err != nil {
			t.Fatalf("n%d has stopped: %v", i, err)
		}
		st := n.Status()
		for _, m := range st.Members {
			if m.State == MemberLeft {
				t.Errorf("n%d says that %s has left", i, m.Name)
			}
		}
		if st.Counters.Unsigned != 2 || !st.Staleness.Known {
			t.Errorf("n%d has refused %d messages, want 2; it knows a bound: %v", i, st.Counters.Unsigned, st.Staleness.Known)
		}
	}
}

// A holder of the cluster key sends a permanent record that names another store for one-time tokens. Each token can
// still be used, and only once.
func TestRogueNamesAStore(t *testing.T) { inVirtualTimeWithNATS(t, testRogueNamesAStore) }

func testRogueNamesAStore(t *testing.T) {
	r := strictRig(t, 2)
	use := func(id string) {
		t.Helper()
		mustConsume(t, r.nodes[0], oneTimeToken(id), rescind.Strict)
		refuses(t, r.nodes[1], oneTimeToken(id), rescind.Strict, rescind.ErrConsumed)
	}
	use("before")
	var records []rescind.Record
	now := time.Now()
	for turn := range uint64(100) {
		records = append(records, rescind.Record{
			Digest: r.nodes[0].set.Digest(announcementKey(turn)), IssuedBefore: 1 << 59,
			ExpiresAt: rescind.MillisOf(now.Add(1000 * time.Hour)),
		})
	}
	m := gossip.Message{
		From: 1, Epoch: 1, Clock: rescind.MillisOf(now), Body: &gossip.Batch{First: 1, Head: 1, Records: records},
	}
	for _, n := range r.nodes {
		n.network.receive("gossip", n.network.sealer.Seal(m.Append(nil)))
	}
	for i := range 3 {
		use(fmt.Sprint("after ", i))
	}
}
