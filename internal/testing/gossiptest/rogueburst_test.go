package gossiptest

import (
	"math"
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
)

// tell delivers the messages to every node, in order.
func (s scenario) tell(said ...gossip.Message) {
	for _, m := range said {
		for _, to := range s.nodes {
			s.queue[s.now+tick] = append(s.queue[s.now+tick], delivery{to.index, to.index, m.Append(nil)})
		}
	}
}

func configOf(list uint64, known gossip.Incarnation, names ...string) *gossip.MemberConfig {
	r := &gossip.MemberConfig{List: list, Intact: true, Cleared: true, Number: 1}
	for _, name := range names {
		r.Entries = append(r.Entries, gossip.Entry{Name: name, InList: true, Known: known})
	}
	return r
}

// A single message that claims a list of named members keeps no node from becoming ready.
func TestRogueNamesMembers(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 3)
	s.writes(0, 5)
	s.run(2 * time.Second)
	s.down(2)
	s.run(time.Second)
	s.up(2)
	s.run(2 * tick)
	memberConfig := configOf(1, gossip.Incarnation{}, "x")
	s.tell(s.signed(rogueKey, &gossip.Heartbeat{N: 1, Name: "rogue", MemberConfig: memberConfig}))
	s.run(10 * time.Second)
	if !s.nodes[2].core.Synced() {
		t.Error("a node that was told of other members once is not ready")
	}
	if s.nodes[0].core.Named().NamedElsewhere() != nil {
		t.Error("a node believes for good what somebody said once")
	}
}

// A lone node that serves from its own disk stays ready after a rogue's message.
func TestRogueMeetsALoneNode(t *testing.T) {
	t.Parallel()
	for name, say := range map[string]func(s scenario) gossip.Message{
		"full":      func(s scenario) gossip.Message { return s.forged(s.nodes[0], 5, &gossip.Full{Limit: 1}) },
		"heartbeat": func(s scenario) gossip.Message { return s.signed(rogueKey, &gossip.Heartbeat{N: 1, Name: "rogue"}) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, 2)
			s.writes(0, 5)
			s.run(2 * time.Second)
			s.down(0)
			s.down(1)
			s.run(time.Second)
			s.up(1)
			s.run(2 * time.Second)
			if !s.isReady(1, 0) {
				t.Fatal("not ready before")
			}
			s.tell(say(s))
			s.run(13 * time.Second)
			if !s.isReady(1, 0) {
				t.Error("a node alone is not ready any more")
			}
		})
	}
}

// A member can leave normally after a rogue has sent a record far ahead in its stream.
func TestRogueRecordsFarAhead(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 4)
	s.writes(2, 5)
	s.run(2 * time.Second)
	r := s.withdrawal(1)
	s.written[r.Digest] = r.Join(s.written[r.Digest])
	s.tell(s.forged(s.nodes[2], s.nodes[2].disk.epoch, &gossip.Batch{First: 1000, Records: []rescind.Record{r}}))
	s.run(time.Second)
	for _, i := range []int{0, 1, 3} {
		if !s.nodes[i].core.Gapless() {
			t.Errorf("n%d waits for what nobody has", i)
		}
	}
	s.leave(s.nodes[2])
	s.nodes[2].upAt = never
	s.run(3 * time.Second)
	for _, i := range []int{0, 1, 3} {
		if asOf, known := s.nodes[i].core.Staleness(s.now); !known || s.now-asOf > time.Second {
			t.Errorf("n%d states a bound of %v (%v) after a member has left", i, s.now-asOf, known)
		}
	}
}

// A forged reply that records are gone does not make a node wait for records that do not exist.
func TestRogueSaysGone(t *testing.T) {
	t.Parallel()
	s := newScenario(t, 3)
	s.run(2 * time.Second)
	s.tell(
		s.forged(
			s.nodes[2],
			s.nodes[2].disk.epoch,
			&gossip.RangeReply{Origin: s.nodes[2].origin, Epoch: s.nodes[2].disk.epoch, From: 1, Gone: true},
		),
	)
	s.run(3 * time.Second)
	for _, i := range []int{0, 1} {
		if !s.nodes[i].core.Gapless() {
			t.Errorf("n%d waits for what nobody has", i)
		}
	}
}

// A single message changes neither the list of members nor the voters.
func TestRogueAmongNamed(t *testing.T) {
	t.Parallel()
	for name, say := range map[string]func(s scenario) *gossip.MemberConfig{
		"a later list": func(s scenario) *gossip.MemberConfig { return configOf(huge, gossip.Incarnation{}, "rogue") },
		"a later self": func(s scenario) *gossip.MemberConfig {
			return configOf(1, gossip.Incarnation{Number: 1 << 40}, "n0", "n1", "n2")
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := scenario{New(1, Options{Nodes: 3, Named: true, Commit: 4 * time.Millisecond}), t}
			s.run(3 * time.Second)
			for i := range 3 {
				if !s.known(i) {
					t.Fatal("no bound before")
				}
			}
			s.tell(s.signed(rogueKey, &gossip.Heartbeat{N: 1, Name: "n1", MemberConfig: say(s)}))
			s.run(5 * time.Second)
			for i, n := range s.nodes {
				q, _ := n.core.Named().Quorum(s.now)
				if !s.known(i) || len(q.Names) != 3 || !q.IsVoter {
					t.Errorf("n%d: bound %v, %+v", i, s.known(i), q)
				}
			}
		})
	}
}

// A rogue that uses the names of a majority cannot convince a member that it was replaced.
func TestRogueReplacesNobody(t *testing.T) {
	t.Parallel()
	s := scenario{New(1, Options{Nodes: 3, Named: true, Commit: 4 * time.Millisecond}), t}
	s.run(3 * time.Second)
	for i, name := range []string{"n1", "n2"} {
		r := configOf(1, gossip.Incarnation{Number: 9, Origin: 9}, "n0", "n1", "n2")
		s.tell(s.signed(keyOf(i, 1<<13), &gossip.Heartbeat{N: 1, Name: name, MemberConfig: r}))
	}
	for range 100 {
		s.run(tick)
		for i, n := range s.nodes {
			if n.core.Named().Replaced() {
				t.Fatalf("n%d ends", i)
			}
		}
	}
}

// A member is a voter again after a restart, even if a rogue used its name while it was down.
func TestRogueUnderANameThatIsDown(t *testing.T) {
	t.Parallel()
	s := scenario{New(1, Options{Nodes: 3, Named: true, Commit: 4 * time.Millisecond}), t}
	s.run(3 * time.Second)
	s.down(1)
	s.run(2 * time.Second)
	r := configOf(1, gossip.Incarnation{}, "n0", "n1", "n2")
	r.Number = 5
	s.tell(s.signed(rogueKey, &gossip.Heartbeat{N: 1, Name: "n1", MemberConfig: r}))
	s.run(3 * time.Second)
	s.up(1)
	s.run(3 * time.Second)
	if q, _ := s.nodes[1].core.Named().Quorum(s.now); !q.IsVoter || !s.known(1) {
		t.Errorf("n1 does not count any more: %+v", q)
	}
}

// Origins that a rogue invents under a member's name are forgotten as quickly as in an open cluster.
func TestInventedDataDirsOfNamed(t *testing.T) {
	t.Parallel()
	s := scenario{New(1, Options{Nodes: 3, Named: true, Commit: 4 * time.Millisecond}), t}
	for i := range 3 { // Stagger their heartbeats.
		s.run(time.Second + 80*time.Millisecond)
		s.down(i)
		s.up(i)
	}
	s.run(3 * time.Second)
	for i := range 20 {
		r := configOf(1, gossip.Incarnation{}, "n0", "n1", "n2")
		m := s.signed(keyOf(i, 1<<13), &gossip.Heartbeat{N: 1, Name: "n1", MemberConfig: r})
		// Deliver to one node after another, so that a node that forgets an origin learns of it again from the others.
		for to := range 3 {
			at := s.now + time.Duration(1+100*to)*tick
			s.queue[at] = append(s.queue[at], delivery{to, to, m.Append(nil)})
		}
	}
	s.run(25 * time.Second)
	for i, n := range s.nodes {
		if held := n.core.Held(); len(held) != 3 {
			t.Errorf("n%d remembers %d data directories of 3 members", i, len(held))
		}
		if !s.known(i) {
			t.Errorf("n%d states no bound", i)
		}
	}
}

// A single false message that is signed with a real member's key stops no other member and changes no list. The
// member is then replaced with an empty data directory.
func TestCompromisedMemberOnce(t *testing.T) {
	t.Parallel()
	names := []string{"n0", "n1", "n2"}
	for name, memberConfig := range map[string]*gossip.MemberConfig{
		"a later list":              configOf(huge, gossip.Incarnation{}, "n1"),
		"the next list":             configOf(2, gossip.Incarnation{}, "n1"),
		"all went back":             configOf(1, gossip.Incarnation{Number: 2}, names...),
		"all went back to the last": configOf(1, gossip.Incarnation{Number: math.MaxUint64}, names...),
		"all were replaced":         configOf(1, gossip.Incarnation{Number: 2, Origin: 9}, names...),
	} {
		t.Run(name, func(t *testing.T) {
			s := scenario{New(1, Options{Nodes: 3, Named: true, Commit: 4 * time.Millisecond}), t}
			s.run(3 * time.Second)
			n := s.nodes[1]
			views := []gossip.VectorEntry{}
			for _, of := range s.nodes {
				at := gossip.Position{Epoch: of.disk.epoch}
				views = append(views, gossip.VectorEntry{Origin: of.origin, At: at, Based: true, Echo: 11})
			}
			m := gossip.Message{From: n.origin, Epoch: n.disk.epoch, Clock: s.trueTime(),
				Body: &gossip.Heartbeat{N: 1 << 20, Name: "n1", Clock: s.trueTime(), MemberConfig: memberConfig, Vector: views}}
			m.Sign(n.key)
			s.down(1)
			for _, to := range []int{0, 2} {
				s.queue[s.now+tick] = append(s.queue[s.now+tick], delivery{to, to, m.Append(nil)})
			}
			s.run(5 * time.Second)
			for _, i := range []int{0, 2} {
				q, _ := s.nodes[i].core.Named().Quorum(s.now)
				asOf, known := s.nodes[i].core.Staleness(s.now)
				if !known || s.now-asOf > time.Second || len(q.Names) != 3 || !q.IsVoter {
					t.Errorf("n%d: bound %v, %v, %+v", i, known, s.now-asOf, q)
				}
			}
		})
	}
}
