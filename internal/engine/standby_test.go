package engine

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"rescind"
	"rescind/gossip"
	"rescind/internal/network/delivery"
	"rescind/internal/rules"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/natstest"
	"rescind/internal/testing/netfault"
)

// gossipProxy listens at a node's advertised address, and forwards UDP and TCP to the node.
type gossipProxy struct {
	tcp   *netfault.Link
	udp   net.PacketConn
	drops atomic.Bool
}

func newGossipProxy(t testing.TB, to string) *gossipProxy {
	p := new(gossipProxy)
	for p.udp == nil { // The port that is free for TCP may be taken for UDP.
		p.tcp = natstest.NewLink(t, to)
		p.udp, _ = net.ListenPacket("udp", p.tcp.Addr())
	}
	node, err := net.ResolveUDPAddr("udp", to)
	if err != nil {
		t.Fatal(err)
	}
	var forwarding sync.WaitGroup
	forwarding.Go(func() {
		for buf := make([]byte, 64<<10); ; {
			n, _, err := p.udp.ReadFrom(buf)
			if err != nil {
				return
			}
			if !p.drops.Load() {
				_, _ = p.udp.WriteTo(buf[:n], node)
			}
		}
	})
	t.Cleanup(func() { p.udp.Close(); forwarding.Wait() })
	return p
}

func (p *gossipProxy) drop()   { p.drops.Store(true); p.tcp.Silence() }
func (p *gossipProxy) refuse() { p.udp.Close(); p.tcp.Break() }

// standbyRig is three nodes with both transports, each of which can be made to fail. Node 0 makes the logouts.
type standbyRig struct {
	*rig
	proxies []*gossipProxy
	links   []*netfault.Link // to NATS
	ack     rescind.Ack      // With this level, a logout waits for all nodes.
	logouts int

	toOrigin, toAll atomic.Int64 // These count the messages on NATS.
}

// newStandbyRig starts the nodes. natsDelay is the time that a message takes between a node and NATS.
func newStandbyRig(t testing.TB, store func(*Config), natsDelay time.Duration) *standbyRig {
	s := &standbyRig{ack: rescind.AckAll}
	var url string
	s.rig = newRigWith(t, 3, true, true, func(c *Config) {
		if store(c); c.Memory != nil {
			s.ack = rescind.AckDefault
		}
		url, c.Gossip.Bind = c.NATS.URL, freeAddr(t)
		link, err := netfault.NewLink(netfault.Config{To: strings.TrimPrefix(url, "nats://"), Delay: natsDelay})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(link.Close)
		proxy := newGossipProxy(t, c.Gossip.Bind)
		c.Gossip.Advertise, c.NATS.URL = proxy.tcp.Addr(), "nats://"+link.Addr()
		s.proxies, s.links = append(s.proxies, proxy), append(s.links, link)
		c.Gossip.Join = []string{s.proxies[0].tcp.Addr()}
	})
	s.awaitOneList()
	tap, err := nats.Connect(url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(tap.Close)
	_, err = tap.Subscribe("rescind.>", func(m *nats.Msg) {
		switch {
		case strings.HasSuffix(m.Subject, delivery.Node(s.nodes[0].network.self).String()):
			s.toOrigin.Add(1)
		case strings.HasSuffix(m.Subject, ".all"):
			s.toAll.Add(1)
		}
	})
	if err != nil || tap.Flush() != nil {
		t.Fatal("subscribe: ", err)
	}
	fixtures.Eventually(t, "ten logouts in a row need no message of their own on NATS", func() bool {
		before := s.toOrigin.Load() + s.toAll.Load()
		s.logOut(10, s.ack)
		return tap.Flush() == nil && s.toOrigin.Load()+s.toAll.Load()-before < 5 // A few are heartbeats.
	})
	return s
}

// logOut makes n logouts, one after the other, and returns their durations in ascending order. Each must be enforced by
// all nodes when it returns, unless the machine is so busy that a replica misses the deadline.
func (s *standbyRig) logOut(n int, ack rescind.Ack) (took []time.Duration) {
	s.t.Helper()
	for range n {
		s.logouts++
		id, began := fmt.Sprint(s.logouts), time.Now()
		s.revoke(0, id, ack)
		took = append(took, time.Since(began))
		for i, node := range s.nodes {
			if node.Check(tokenOf(id)) != rescind.Revoked && s.nodes[0].counters.MissedDeadlines.Load() == 0 {
				s.t.Fatalf("node %d accepts the token of logout %s", i, id)
			}
		}
	}
	slices.Sort(took)
	return took
}

func each[T any](all []T, do func(T)) {
	for _, one := range all {
		do(one)
	}
}

var transportFaults = []struct {
	name       string
	inject     func(*standbyRig)
	acksByNATS bool
}{
	{"gossip drops", func(s *standbyRig) { each(s.proxies, (*gossipProxy).drop) }, true},
	{"gossip refuses", func(s *standbyRig) { each(s.proxies, (*gossipProxy).refuse) }, true},
	{"gossip to the origin drops", func(s *standbyRig) { s.proxies[0].drop() }, true},
	{"gossip to one peer drops", func(s *standbyRig) { s.proxies[2].drop() }, true},
	{"NATS drops", func(s *standbyRig) { each(s.links, (*netfault.Link).Silence) }, false},
	{"NATS refuses", func(s *standbyRig) { each(s.links, (*netfault.Link).Break) }, false},
}

var standbyStores = map[string]func(*Config){"memory": inMemory, "disk": func(*Config) {}}

// Heartbeats and repair would hide a missing repeat or acknowledgement, at the cost of up to 250 ms. The test therefore
// counts the messages that did the work.
func TestEachTransportCoversTheOther(t *testing.T) {
	t.Parallel()
	const logouts = 10
	for store, change := range standbyStores {
		for _, fault := range transportFaults {
			t.Run(store+"/"+fault.name, func(t *testing.T) {
				t.Parallel()
				// With the delay, a node acknowledges a batch over gossip before the batch's copy arrives over NATS.
				s := newStandbyRig(t, change, 2*time.Millisecond)
				fault.inject(s)
				for _, ack := range []rescind.Ack{s.ack, 2} { // In memory, a logout with an ack level is not repeated.
					acks, repairs := s.toOrigin.Load(), s.nodes[2].counters.Repairs.Load()
					s.logOut(logouts, ack)
					if n := s.nodes[2].counters.Repairs.Load() - repairs; n > logouts/2 {
						t.Errorf("ack %v: %d of %d logouts needed a repair", ack, n, logouts)
					}
					fixtures.Eventually(t, "NATS carries the acknowledgements", func() bool {
						return !fault.acksByNATS || s.toOrigin.Load()-acks > logouts/2
					})
				}
			})
		}
	}
}

// BenchmarkTransportFault reports by how much a fault delays logouts, from the moment at which it begins:
//
//	go test ./internal/engine -run '^$' -bench TransportFault -benchtime 200x
func BenchmarkTransportFault(b *testing.B) {
	for _, fault := range transportFaults {
		b.Run(fault.name, func(b *testing.B) {
			s := newStandbyRig(b, inMemory, 0)
			healthy := s.logOut(b.N, s.ack)[b.N/2]
			fault.inject(s)
			b.ResetTimer()
			took := s.logOut(b.N, s.ack)
			b.ReportMetric((took[b.N/2]-healthy).Seconds()*1000, "ms-more-p50")
			b.ReportMetric((took[b.N-1]-healthy).Seconds()*1000, "ms-more-max")
			b.ReportMetric(float64(took[b.N/2])/float64(healthy), "times-healthy")
		})
	}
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
	l := &loop{state: new(nodeState), writer: new(writer), natsIsStandby: true, hasExpedited: true}
	l.state.publish(&view{members: members})
	l.writer.acks.Enter(&ackWaiter{start: time.Now()}, 100)
	l.writer.acks.Acked(gossip.PeerAck{Origin: 1, Seq: 60}, nil)
	l.writer.acks.Acked(gossip.PeerAck{Origin: 2, Seq: 50}, nil)
	for seq, want := range map[uint64]bool{50 + rules.MaxResent: true, 51 + rules.MaxResent: false} {
		batch := &gossip.Batch{First: seq, Records: make([]rescind.Record, 1)}
		if got := l.gossipSuffices(gossip.Outgoing{Message: gossip.Message{Body: batch}}); got != want {
			t.Errorf("record %d leaves out NATS: %t, want %t", seq, got, want)
		}
	}
}
