package outages

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/netfault"
)

// sidecar is a pod's proxy in a mesh. It carries the pod's TCP connections to the gossip ports of its peers.
type sidecar struct {
	pod   *site.Node
	links map[*site.Node]*netfault.Link // The key is the peer.
}

// bypassPort leads to a pod's gossip port. Sidecars dial it, so that they do not intercept their own connections.
const bypassPort = "17946"

func newSidecar(pod *site.Node, peers []*site.Node) *sidecar {
	s := &sidecar{pod: pod, links: map[*site.Node]*netfault.Link{}}
	for _, peer := range peers {
		if peer != pod {
			s.links[peer] = nil
		}
	}
	s.start()
	pod.Site.T.Cleanup(s.die)
	return s
}

func (s *sidecar) start() {
	dial := func(ctx context.Context, addr string) (net.Conn, error) { return s.pod.Dial(ctx, "tcp", addr) }
	var intercept string
	for peer := range s.links {
		peer.SetTable("bypass", "chain in {\ntype nat hook prerouting priority -100\n"+
			"tcp dport "+bypassPort+" dnat ip to "+peer.GossipAddr()+"\n}")
		s.pod.Inside(func() (err error) {
			s.links[peer], err = netfault.NewLink(netfault.Config{To: net.JoinHostPort(peer.IP, bypassPort), Dial: dial})
			return err
		})
		intercept += fmt.Sprintf("ip daddr %s tcp dport %s dnat ip to %s\n", peer.IP, site.GossipPort, s.links[peer].Addr())
	}
	s.pod.SetTable("sidecar", "chain out {\ntype nat hook output priority -100\n"+intercept+"}")
}

// die closes the pod's connections in order, and refuses new ones, as the end of a process does.
func (s *sidecar) die() {
	for _, link := range s.links {
		link.Close()
	}
}

func closeUDP(pods ...*site.Node) {
	for _, pod := range pods {
		pod.SetTable("closed", "chain in {\ntype filter hook input priority 0\nudp dport "+site.GossipPort+" drop\n}")
	}
}

// To the pod, the end of its proxy looks like a crash of every peer.
func TestMemorySidecarDiesWhileUDPIsClosed(t *testing.T) {
	t.Parallel()
	f := newFleet(t, dnsSeed, 3)
	closeUDP(f.nodes...)
	var sidecars []*sidecar
	for _, pod := range f.nodes {
		sidecars = append(sidecars, newSidecar(pod, f.nodes))
	}
	r := f.startByAge()

	pod, others := f.nodes[2], sidecars[:2]
	f.Note("the sidecar of %v dies", pod)
	r.users.excuse(untilRepair, pod)
	sidecars[2].die()
	for _, s := range others {
		s.links[pod].Break()
	}
	r.outlast()

	sidecars[2].start()
	for _, s := range others {
		s.links[pod].Restore()
	}

	// Messages return to TCP only after the next path check, and a blocked path is checked about every five seconds.
	r.users.excuse(3*maxRecovery, pod)
	r.judge()
}

// The survivor cannot tell the crash from the end of its own proxy. It serves again once a successor answers.
func TestMemoryOlderOfTwoCrashesWhileUDPIsClosed(t *testing.T) {
	site.OnlyLong(t)
	t.Parallel()
	f := newFleet(t, dnsSeed, 2)
	closeUDP(f.nodes...)
	r := f.startByAge()

	r.users.excuse(untilRepair, f.nodes...)
	r.kill(f.nodes[0])
	r.AwaitStatus(r.users.good, http.StatusServiceUnavailable, f.nodes[1])
	r.run(f.nodes[0])
	r.repair(f.nodes...)
	r.judge()
}

func (f *fleet) allowFirstDeployment() {
	f.Env = append(f.Env, "RESCIND_STORE_EMPTY_UNTIL="+time.Now().Add(time.Hour).Format(time.RFC3339))
}

// The old pods have no Rescind, but their sidecars accept connections to the gossip port, and close them.
func TestMemoryFirstRolloutInAMesh(t *testing.T) {
	t.Parallel()
	f := newFleet(t, dnsSeed, 4)
	f.allowFirstDeployment()
	added := f.nodes[3]
	newSidecar(added, f.nodes)
	before := f.NewToken()

	added.Start()
	began := time.Now()
	f.AwaitServing(added)
	t.Logf("measured: %s: the first new pod served after %.1f s", t.Name(), time.Since(began).Seconds())
	added.Expect("a token from before the rollout", added.Check(before), http.StatusOK)
}

// The new pod sees the same resets as in a first rollout. Only the replicas' datagrams show that they hold a list.
func TestMemoryNewPodWithABrokenSidecar(t *testing.T) {
	t.Parallel()
	f := newFleet(t, dnsSeed, 2)
	f.allowFirstDeployment()
	r := f.startByAge()
	r.users.allow202(untilRepair) // The new pod counts as a silent replica.

	added := f.AddNode()
	proxy := newSidecar(added, f.nodes)
	for _, link := range proxy.links {
		link.Break()
	}
	added.Filter("tcp dport " + site.GossipPort + " reject with tcp reset")
	added.Start()
	r.wait(faultLength())
	if added.IsServing() {
		added.Failf("the pod has started an empty list beside running replicas")
	}

	for _, link := range proxy.links {
		link.Restore()
	}
	r.Repair()
	r.judge()
}
