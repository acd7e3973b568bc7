package gossip

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind/gossip/internal/wire"
	"rescind/internal/rules"
)

// TestVersionIsNegotiatedPerPeer follows member 2 through an upgrade and back. Member 3 is
// upgraded, and writes the older version all the time.
func TestVersionIsNegotiatedPerPeer(t *testing.T) {
	c := New(Config{Origin: 1, Epoch: 1, ForgetAfter: time.Hour}, 0, 0)
	for i, newest := range []byte{wire.Version - 1, wire.Version, wire.Version - 1} {
		now, n := time.Duration(i)*olderFor, uint64(i+1)
		c.Step(now, Message{From: 2, Epoch: n, Older: true, Body: &Heartbeat{N: 1, Name: "n2", Newest: newest}})
		c.Step(now, Message{From: 3, Epoch: 1, Older: true, Body: &Heartbeat{N: n, Name: "n3", Newest: wire.Version}})
		want, got := map[Origin]byte{0: newest, 2: newest, 3: wire.Version}, map[Origin]byte{}
		for to := range want {
			c.heartbeats.send(now, to)
		}
		for _, out := range c.Ready(now).Send {
			got[out.To] = out.Message.Append(nil)[0]
			if wire.NeedsOlder(out.Message) {
				t.Errorf("step %d: the heartbeat to %v does not state the newest version", i, out.To)
			}
		}
		if shown := c.Members(now)[0].Protocol; !reflect.DeepEqual(got, want) || shown != int(newest) {
			t.Errorf("step %d: writes %v and shows %d, want %v", i, got, shown, want)
		}
	}
}

// A replayed heartbeat does not replace the peer's latest one, which is relayed and decides the protocol version.
func TestReplayedHeartbeatIsNotTheLastWord(t *testing.T) {
	c := New(Config{Origin: 1, Epoch: 1, ForgetAfter: time.Hour}, 0, 0)
	for _, n := range []uint64{1, 2, 1} {
		c.Step(0, Message{From: 2, Epoch: 1, Body: &Heartbeat{N: n, Name: "n2", Newest: wire.Version}})
	}
	if n := c.peers.get(2).current.claims.latestHeartbeat().N; n != 2 {
		t.Errorf("heartbeat %d is kept, want 2", n)
	}
}

const (
	datagram = 1200 - 42 // transport.MaxDatagram minus transport.Overhead
	date     = 1_800_000_000_000
	many     = 250_000_000 // each member's number of revocations and of heartbeats; two years of heartbeats
)

// A repeat that outgrows a datagram needs a TCP connection, which is too slow.
func TestRepeatOfUrgentRecordsFitsADatagram(t *testing.T) {
	m := Message{From: 1, Epoch: date, Clock: date, Body: &Batch{
		First: many, Head: many, Records: freshRecords(0, rules.MaxResent), Codes: make([]uint64, rules.MaxResentMembers),
	}}
	if size := len(m.Append(nil)); size > datagram {
		t.Errorf("it has %d bytes, and %d fit", size, datagram)
	}
}

// A heartbeat that outgrows a datagram costs a TCP connection to each member, four times a second.
func TestHeartbeatOfAnOldClusterFitsADatagram(t *testing.T) {
	at := pos(date, many)
	view := VectorEntry{Origin: 1, At: at, Past: at, Echo: many, Age: 30 * time.Minute}
	m := Message{From: 1, Epoch: date, Clock: date, Body: &Heartbeat{
		N: many, Name: strings.Repeat("n", 63), Head: many, Previous: at, Clock: date,
		Views: slices.Repeat([]VectorEntry{view}, 1+heartbeatViews),
	}}
	if size := len(m.Append(nil)); size > datagram {
		t.Errorf("it has %d bytes, and %d fit", size, datagram)
	}
}
