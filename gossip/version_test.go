package gossip

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"rescind/internal/identity"
	"rescind/internal/testing/fixtures"
)

// everyMessage returns the examples in one of the two versions, and messages with the
// fields that those leave empty.
func everyMessage(older bool) []Message {
	roll := &Roll{
		Cluster: ClusterID{1, 2}, List: 3, Caught: true, Sure: true, Bootstrap: true, Number: 4, Vote: 5,
		Entries: []Entry{
			{Name: "a", InList: true, Known: Incarnation{6, 7}},
			{Name: "b", InList: true, InBefore: true},
			{Name: "c", InList: true, Checked: true},
		},
	}
	own, other := identity.Of([32]byte{1}), identity.Of([32]byte{2})
	c, ack := New(Config{Origin: 1, Epoch: 2, Key: own}, 0, 0), &Ack{At: Position{3, 4}, Roll: roll}
	ack.Tag, _ = c.codeOf(&peer{public: other.Public()}, 1, 2, ack)
	all := append(examples(),
		Message{From: 1, Epoch: 2, Body: ack},
		Message{From: 1, Epoch: 2, Body: &Batch{Records: examples()[0].Body.(*Batch).Records, Codes: []uint64{8, 9}}},
		Message{Epoch: 2, Body: &Heartbeat{
			N: 1, Name: "a", Newest: 9, After: 2, UpTo: 3, Living: true,
			Views: []View{{Origin: 3, Counts: true}}, Answers: []Answer{{4, 5, 6}}, Roll: roll,
		}})
	for i := range all {
		all[i].Older = older
	}
	return signedBy(own, all...)
}

func TestGoldenMessages(t *testing.T) {
	for _, older := range []bool{false, true} {
		var wire [][]byte
		kinds := map[byte]bool{}
		for _, m := range everyMessage(older) {
			b := m.Append(nil)
			if got, err := Decode(b); err != nil || !reflect.DeepEqual(got, m) {
				t.Errorf("version %d: %T %+v is read as %+v, %v", b[0], m.Body, m.Body, got.Body, err)
			}
			wire, kinds[m.Body.kind()] = append(wire, b), true
		}
		if next := newBody(byte(len(kinds) + 1)); next != nil {
			t.Errorf("there are examples of %d kinds, and more kinds, such as %T", len(kinds), next)
		}
		fixtures.GoldenWire(t, int(wire[0][0]), wire)
	}
}

func TestOtherVersionsAreRefused(t *testing.T) {
	for v, next := range map[byte]bool{version - 2: false, version + 1: true, version + 2: false} {
		b := examples()[0].Append(nil)
		b[0] = v
		if _, err := Decode(b); !errors.Is(err, ErrVersion) || errors.Is(err, ErrNextVersion) != next {
			t.Errorf("version %d: %v", v, err)
		}
	}
}

// TestVersionIsNegotiatedPerPeer follows member 2 through an upgrade and back. Member 3 is
// upgraded, and writes the older version all the time.
func TestVersionIsNegotiatedPerPeer(t *testing.T) {
	c := New(Config{Origin: 1, Epoch: 1, ForgetAfter: time.Hour}, 0, 0)
	for i, newest := range []byte{version - 1, version, version - 1} {
		now, n := time.Duration(i)*olderFor, uint64(i+1)
		c.Step(now, Message{From: 2, Epoch: n, Older: true, Body: &Heartbeat{N: 1, Name: "n2", Newest: newest}})
		c.Step(now, Message{From: 3, Epoch: 1, Older: true, Body: &Heartbeat{N: n, Name: "n3", Newest: version}})
		want, got := map[Origin]byte{0: newest, 2: newest, 3: version}, map[Origin]byte{}
		for to := range want {
			c.heartbeat(now, to)
		}
		for _, out := range c.Ready(now).Send {
			got[out.To] = out.Message.Append(nil)[0]
			if out.Message.needsOlder() {
				t.Errorf("step %d: the heartbeat to %v does not state the newest version", i, out.To)
			}
		}
		if shown := c.Members(now)[0].Protocol; !reflect.DeepEqual(got, want) || shown != int(newest) {
			t.Errorf("step %d: writes %v and shows %d, want %v", i, got, shown, want)
		}
	}
}

// TestReplayedHeartbeatIsNotTheLastWord: the last one is handed on, and decides the version.
func TestReplayedHeartbeatIsNotTheLastWord(t *testing.T) {
	c := New(Config{Origin: 1, Epoch: 1, ForgetAfter: time.Hour}, 0, 0)
	for _, n := range []uint64{1, 2, 1} {
		c.Step(0, Message{From: 2, Epoch: 1, Body: &Heartbeat{N: n, Name: "n2", Newest: version}})
	}
	if n := c.peers[2].said.Body.(*Heartbeat).N; n != 2 {
		t.Errorf("heartbeat %d is kept, want 2", n)
	}
}
