package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"rescind"
	"rescind/cluster/internal/store"
	"rescind/gossip"
	"rescind/internal/base/telemetry"
)

// Heartbeats and repair would hide a missing repeat or acknowledgement, at the cost of up to 250 ms. The test therefore
// counts the messages that did the work.
func TestEachTransportCoversTheOther(t *testing.T) {
	t.Parallel()
	deafenGossip := func(nodes ...int) func(*rig) {
		return func(r *rig) {
			for _, i := range nodes {
				withVirtualNet(func() { r.nodes[i].network.memberlist.(*virtualGossip).isDeaf = true })
			}
		}
	}
	deafenNATS := func(r *rig) {
		for _, n := range r.nodes {
			withVirtualNet(func() { n.network.nats.(*virtualNATS).isDeaf = true })
		}
	}
	for store, c := range map[string]struct {
		change     func(*Config)
		waitForAll rescind.Ack
	}{
		"memory": {change: inMemory, waitForAll: rescind.AckDefault},
		"disk":   {change: func(*Config) {}, waitForAll: rescind.AckAll},
	} {
		for name, fault := range map[string]struct {
			inject     func(*rig)
			acksByNATS bool
		}{
			"gossip drops":               {inject: deafenGossip(0, 1, 2), acksByNATS: true},
			"gossip to the origin drops": {inject: deafenGossip(0), acksByNATS: true},
			"gossip to one peer drops":   {inject: deafenGossip(2), acksByNATS: true},
			"NATS drops":                 {inject: deafenNATS},
			"NATS refuses":               {inject: func(r *rig) { r.nats.Shutdown() }},
		} {
			runInVirtualTime(t, store+"/"+name, func(t *testing.T) {
				r := newRigWith(t, 3, true, true, c.change)
				r.awaitOneList()
				// A node acknowledges a batch over gossip before the batch's copy arrives over NATS.
				for _, n := range r.nodes {
					withVirtualNet(func() { n.network.nats.(*virtualNATS).latency = 4 * time.Millisecond })
				}
				time.Sleep(time.Second)
				if _, acks := r.logOutTen("healthy", c.waitForAll); acks >= 5 {
					t.Errorf("without a fault, NATS carried %d messages to the origin", acks)
				}

				fault.inject(r)
				for _, ack := range []rescind.Ack{c.waitForAll, 2} { // In memory, a logout with an ack level is not repeated.
					repairs, acks := r.logOutTen(fmt.Sprint("ack ", ack), ack)
					if repairs > 5 {
						t.Errorf("ack %v: %d of ten logouts needed a repair", ack, repairs)
					}
					if fault.acksByNATS && acks <= 5 {
						t.Errorf("ack %v: NATS carried %d acknowledgements of ten logouts", ack, acks)
					}
				}
			})
		}
	}
}

// logOutTen makes ten logouts at node 0, each of which all nodes must enforce when it returns. It returns how many
// repairs node 2 needed, and how many messages NATS carried to node 0 alone.
func (r *rig) logOutTen(prefix string, ack rescind.Ack) (repairs, natsUnicasts int) {
	r.t.Helper()
	count := func() (repairs, unicasts int) {
		withVirtualNet(func() { unicasts = r.nodes[0].network.nats.(*virtualNATS).unicasts })
		return int(r.nodes[2].counters.Repairs.Load()), unicasts
	}

	repairsBefore, unicastsBefore := count()
	for i := range 10 {
		id := fmt.Sprint(prefix, " ", i)
		r.revoke(0, id, ack)
		r.wantRefusedAtOnce(tokenOf(id))
	}
	repairs, natsUnicasts = count()
	return repairs - repairsBefore, natsUnicasts - unicastsBefore
}

func TestAnAcknowledgementFollowsItsBatchOntoNATS(t *testing.T) {
	const peer = 7
	message := func(b byte) []byte { return slices.Repeat([]byte{b}, 64) }
	first, second, ack := message(1), message(2), message(3)
	var r ackRoutes
	if r.withhold(peer, ack) {
		t.Error("an acknowledgement leaves out NATS before gossip has delivered a batch")
	}
	if r.noteBatch(peer, first, true); !r.withhold(peer, ack) {
		t.Error("the acknowledgement of a batch that came by gossip alone uses NATS")
	}
	if _, released := r.noteCopy(second); released != nil {
		t.Error("the copy of another message has released the acknowledgement")
	}
	r.noteBatch(peer, message(4), true) // NATS lags behind.
	if to, released := r.noteCopy(first); to != peer || !slices.Equal(released, ack) {
		t.Error("the batch's copy on NATS has not released the acknowledgement")
	}
	if _, released := r.noteCopy(first); released != nil {
		t.Error("a replayed copy has released the acknowledgement again")
	}
	r.noteBatch(peer, second, false)
	if r.noteBatch(peer, second, true); r.withhold(peer, ack) {
		t.Error("a batch's copy by gossip has undone its arrival over NATS")
	}
}

func TestABacklogUsesBothTransports(t *testing.T) {
	members := []gossip.Member{{Origin: 1, Alive: true}, {Origin: 2, Alive: true}, {Origin: 3}}
	l := &loop{
		state: &nodeState{store: new(store.Store)}, writer: new(writer), hasExpedited: true,
		network: &network{standby: &standby{gossipReachesAll: true}},
	}
	l.state.publish(&view{Members: members})
	l.writer.acks.Enter(&ackWaiter{start: time.Now()}, 100)
	l.writer.acks.Acked(gossip.PeerAck{Origin: 1, Seq: 60}, telemetry.NewHistogram(ackWindowBounds))
	l.writer.acks.Acked(gossip.PeerAck{Origin: 2, Seq: 50}, telemetry.NewHistogram(ackWindowBounds))
	for seq, want := range map[uint64]bool{50 + gossip.MaxResent: true, 51 + gossip.MaxResent: false} {
		batch := &gossip.Batch{First: seq, Records: make([]rescind.Record, 1)}
		if got := l.routeOf(gossip.Outgoing{Message: gossip.Message{Body: batch}}) == overGossip; got != want {
			t.Errorf("record %d leaves out NATS: %t, want %t", seq, got, want)
		}
	}
}
