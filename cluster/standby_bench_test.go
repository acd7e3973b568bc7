package cluster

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
	"rescind/internal/network/delivery"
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
	logouts int

	toOrigin, toAll atomic.Int64 // These count the messages on NATS.
}

// newStandbyRig starts the nodes.
func newStandbyRig(t testing.TB) *standbyRig {
	s := new(standbyRig)
	var url string
	s.rig = newRigWith(t, 3, true, true, func(c *Config) {
		inMemory(c)
		url, c.Gossip.Bind = c.NATS.URL, freeAddr(t)
		link, err := netfault.NewLink(netfault.Config{To: strings.TrimPrefix(url, "nats://")})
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
		s.logOut(10)
		return tap.Flush() == nil && s.toOrigin.Load()+s.toAll.Load()-before < 5 // A few are heartbeats.
	})
	return s
}

// logOut makes n logouts, one after the other, and returns their durations in ascending order.
func (s *standbyRig) logOut(n int) (took []time.Duration) {
	s.t.Helper()
	for range n {
		s.logouts++
		id, began := fmt.Sprint(s.logouts), time.Now()
		s.revoke(0, id, rescind.AckDefault)
		took = append(took, time.Since(began))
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
	name   string
	inject func(*standbyRig)
}{
	{"gossip drops", func(s *standbyRig) { each(s.proxies, (*gossipProxy).drop) }},
	{"gossip refuses", func(s *standbyRig) { each(s.proxies, (*gossipProxy).refuse) }},
	{"gossip to the origin drops", func(s *standbyRig) { s.proxies[0].drop() }},
	{"gossip to one peer drops", func(s *standbyRig) { s.proxies[2].drop() }},
	{"NATS drops", func(s *standbyRig) { each(s.links, (*netfault.Link).Silence) }},
	{"NATS refuses", func(s *standbyRig) { each(s.links, (*netfault.Link).Break) }},
}

// BenchmarkTransportFault reports by how much a fault delays logouts, from the moment at which it begins:
//
//	go test ./cluster -run '^$' -bench TransportFault -benchtime 200x
func BenchmarkTransportFault(b *testing.B) {
	for _, fault := range transportFaults {
		b.Run(fault.name, func(b *testing.B) {
			s := newStandbyRig(b)
			healthy := s.logOut(b.N)[b.N/2]
			fault.inject(s)
			b.ResetTimer()
			took := s.logOut(b.N)
			b.ReportMetric((took[b.N/2]-healthy).Seconds()*1000, "ms-more-p50")
			b.ReportMetric((took[b.N-1]-healthy).Seconds()*1000, "ms-more-max")
			b.ReportMetric(float64(took[b.N/2])/float64(healthy), "times-healthy")
		})
	}
}
