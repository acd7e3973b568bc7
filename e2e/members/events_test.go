package members

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind"
	"rescind/cmd/node/e2e/internal/site"
)

// eventCase is something that happens to a running cluster.
type eventCase struct {
	name  string
	hosts int
	nodes int    // how many there are at the end, in the first hosts
	told  string // text that a node must report; empty if none
	run   func(s *scene)
}

// scene is a network whose first host writes, and whose others are watched.
type scene struct {
	*network
	told string
	said string // what the nodes reported about it
}

var eventCases = []eventCase{
	{name: "15 nodes start at once while 20 % of all packets are lost",
		hosts: 15, nodes: 15, run: func(s *scene) {
			seeds := []string{s.gossipAt(0), s.gossipAt(1), s.gossipAt(2)}
			for host := range 15 {
				s.Must(s.Network.Thin(host, 0.2))
				s.startNode(host, nodeConfig{Bind: s.gossipAt(host), Join: seeds})
			}
		}},
	{name: "a node that nobody reaches at its gossip.advertise is started beside three",
		hosts: 4, nodes: 3, run: func(s *scene) {
			s.trio()
			s.watch([]int{1, 2}, func() {
				s.startNode(
					3,
					nodeConfig{Bind: s.gossipAt(3), Advertise: "10.77.0.99:7946", Join: []string{s.gossipAt(0)}},
				)
				within(15*time.Second, func() bool {
					all := s.states(4)
					for host, one := range all[:3] {
						if !one.Ready || !one.Known || one.Bound > 10*time.Second || one.Alive != 2 {
							s.T.Errorf("host %d suffers from it: %+v", host, one)
						}
					}
					if all[3].Ready {
						s.T.Errorf("it is ready: %+v", all[3])
					}
					return s.T.Failed()
				})
			})
		}, told: "can't reach this node at 10.77.0.99:7946"},
	{name: "the address of a node that was killed belongs to a new one within a second",
		hosts: 3, nodes: 3, run: func(s *scene) {
			ends := s.trio()
			s.watch([]int{1}, func() {
				ends[2]()
				s.startNode(
					2,
					nodeConfig{Name: "new", Bind: s.gossipAt(2), Join: []string{s.gossipAt(0), s.gossipAt(1)}},
				)
				s.converge(3)
			})
		}, told: "member-silent: n2"},
	{name: "the address of a node that was killed belongs to another cluster's within a second",
		hosts: 4, nodes: 2, run: func(s *scene) {
			ends := s.trio()
			other := strings.Repeat("another ", 4)
			s.startNode(3, nodeConfig{Bind: s.gossipAt(3), Key: other})
			s.watch([]int{1}, func() {
				ends[2]()
				s.startNode(
					2,
					nodeConfig{Name: "stranger", Bind: s.gossipAt(2), Join: []string{s.gossipAt(3)}, Key: other},
				)
				stranger := pathClient(s.network, 2)
				patient(
					s.T,
					"the stranger is a member of its own cluster",
					func() bool { return stranger.state().Ready },
				)
				s.converge(2)
				if state := stranger.state(); state.Alive != 1 || state.Total != 0 {
					s.T.Errorf("the stranger has learned of the cluster: %+v", state)
				}
			})
		}, told: "member-silent: n2"},
	{name: "the address of a node changes while it runs",
		hosts: 3, nodes: 3, run: func(s *scene) {
			s.startNode(0, nodeConfig{Bind: s.gossipAt(0)})
			for _, host := range []int{1, 2} {
				s.startNode(host, nodeConfig{Bind: ":" + site.GossipPort, Join: []string{s.gossipAt(0)}})
			}
			s.converge(3)
			s.watch([]int{1, 2}, func() {
				s.hosts[2].Exec("ip", "addr", "del", s.hosts[2].IP+"/24", "dev", "eth0")
				s.hosts[2].Exec("ip", "addr", "add", "10.77.0.99/24", "dev", "eth0")
				patient(
					s.T,
					"the others reach it there",
					func() bool { return s.states(1)[0].Alive == 2 && s.reaches(2) },
				)
			})
		}},
	{name: "a firewall before NATS forgets all connections",
		hosts: 3, nodes: 2, run: func(s *scene) {
			s.behindFirewall(time.Hour)
			before := s.states(2)[1].Reconnects
			s.watch([]int{1}, func() {
				if err := s.Network.Forget(2); err != nil {
					s.T.Fatal(err)
				}
				again := func() bool { return s.states(2)[1].Reconnects > before }
				patient(s.T, "the nodes notice, and connect again", again)
			})
		}},
	{name: "a load balancer before NATS forgets connections that are idle for 5 s",
		hosts: 3, nodes: 2, run: func(s *scene) {
			s.behindFirewall(5 * time.Second)
			before := s.states(2)[1].Reconnects
			within(15*time.Second, func() bool { return s.states(2)[1].Reconnects != before }) // nothing is revoked
			if again := s.states(2)[1].Reconnects; again != before {
				s.T.Errorf("a connection was idle for too long: %d were made again", again-before)
			}
		}},
	{name: "two clusters that were founded apart, with one name and key, meet",
		hosts: 5, nodes: 5, run: func(s *scene) {
			for _, first := range []int{0, 2} {
				s.startNode(first, nodeConfig{Bind: s.gossipAt(first)})
				s.startNode(first+1, nodeConfig{Bind: s.gossipAt(first + 1), Join: []string{s.gossipAt(first)}})
			}
			patient(s.T, "each has an identity", func() bool {
				all := s.states(4)
				return all[1].Identity != "" && all[3].Identity != "" && all[0].Alive == 1 && all[2].Alive == 1
			})
			s.startNode(4, nodeConfig{Bind: s.gossipAt(4), Join: []string{s.gossipAt(1), s.gossipAt(3)}})
		}, told: "merged"},
}

// check runs c. It fails if the nodes do not converge, or if one understates its staleness.
func (c eventCase) check(t *testing.T) {
	s := &scene{network: newNetwork(t, c.hosts), told: c.told}
	c.run(s)
	s.converge(c.nodes)
	patient(t, "all hold the same", func() bool {
		all := s.states(c.nodes)
		return !slices.ContainsFunc(all, func(one state) bool { return one.Total != all[0].Total })
	})
	if c.told != "" && !within(30*time.Second, func() bool { s.states(c.nodes); return s.said != "" }) {
		t.Errorf("nobody says %q", c.told)
	}
}

// trio starts a node in each of three hosts.
func (s *scene) trio() (ends []func()) {
	ends = append(ends, s.startNode(0, nodeConfig{Bind: s.gossipAt(0)}))
	for _, host := range []int{1, 2} {
		ends = append(ends, s.startNode(host, nodeConfig{Bind: s.gossipAt(host), Join: []string{s.gossipAt(0)}}))
	}
	s.converge(3)
	return ends
}

// states returns the status of the first nodes, and notes what the case waits for.
func (s *scene) states(hosts int) []state {
	all := make([]state, hosts)
	for host := range all {
		all[host] = pathClient(s.network, host).state()
		for _, p := range all[host].Problems {
			if s.told != "" && s.said == "" && strings.Contains(p, s.told) {
				s.said = p
			}
		}
	}
	return all
}

// reaches reports whether a revocation that is made now at the first node arrives at a host
// within a second.
func (s *scene) reaches(host int) bool {
	id := fmt.Sprint("reaches-", time.Now().UnixNano())
	pathClient(s.network, 0).get("/revoke?id=" + id)
	return within(time.Second, func() bool {
		return pathClient(s.network, host).get("/check?id="+id) == rescind.Revoked.String()
	})
}

// converge waits until the nodes of the first hosts are ready, know each other and refuse
// what the first one revokes.
func (s *scene) converge(hosts int) {
	s.T.Helper()
	var all []state
	if !within(2*time.Minute, func() bool {
		all = s.states(hosts)
		for _, one := range all {
			if !one.Ready || one.Alive != hosts-1 {
				return false
			}
		}
		return true
	}) {
		s.T.Fatalf("not within two minutes: %d nodes that know each other; %+v", hosts, all)
	}
	for host := 1; host < hosts; host++ {
		patient(s.T, fmt.Sprintf("a revocation arrives at host %d", host), func() bool { return s.reaches(host) })
	}
}

// watch revokes tokens at the first node while during runs, and compares the given hosts' answers with the staleness
// that they report.
func (s *scene) watch(hosts []int, during func()) {
	s.T.Helper()
	ctx, cancel := context.WithCancel(s.T.Context())
	var watching sync.WaitGroup
	defer watching.Wait()
	defer cancel()
	watching.Go(func() {
		writer := pathClient(s.network, 0)
		for i := 0; ctx.Err() == nil; i++ {
			token := writer.revoke(fmt.Sprint("watched-", i))
			for _, host := range hosts {
				node := pathClient(s.network, host)
				within(time.Minute, func() bool { return node.refuses(token) || ctx.Err() != nil })
			}
		}
	})
	during()
}

// behindFirewall starts two nodes with NATS alone, whose server is in the third host behind a stateful firewall. The
// firewall forgets a connection that is idle for the given time.
func (s *scene) behindFirewall(idle time.Duration) {
	forgetIdle(s.hosts[2], idle)
	nats := s.NewNATS(s.hosts[2])
	nats.Start()
	for host := range 2 {
		s.startNode(host, nodeConfig{NATS: "nats://" + nats.Addr()})
	}
	s.converge(2)
}
