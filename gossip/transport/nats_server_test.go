package transport

import (
	"fmt"
	"net"
	"net/url"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"rescind/internal/protocol/survey"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/natstest"
	"rescind/internal/testing/proc"
)

func runServer(t *testing.T, o server.Options) *server.Server {
	t.Helper()
	o.Host, o.Port, o.NoLog, o.NoSigs = "127.0.0.1", server.RANDOM_PORT, true, true
	s, err := server.NewServer(&o)
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(func() {
		s.Shutdown()
		s.WaitForShutdown()
	})
	if !s.ReadyForConnections(patience) {
		t.Fatal("the server does not start")
	}
	return s
}

func clustered(name string) server.Options {
	cluster := server.ClusterOpts{Name: "c", Host: "127.0.0.1", Port: server.RANDOM_PORT}
	return server.Options{ServerName: name, Cluster: cluster}
}

// runHub starts a server, and returns the settings with which a leaf node connects to it.
func runHub(t *testing.T) (hub *server.Server, leaf func() server.LeafNodeOpts) {
	t.Helper()
	address, err := proc.FreeAddr()
	if err != nil {
		t.Fatal(err)
	}
	listen, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	hub = runServer(t, server.Options{LeafNode: server.LeafNodeOpts{Host: "127.0.0.1", Port: listen.Port}})
	return hub, func() server.LeafNodeOpts {
		return server.LeafNodeOpts{Remotes: []*server.RemoteLeafOpts{{URLs: []*url.URL{{Scheme: "nats", Host: address}}}}}
	}
}

// nextServer waits until n is connected to a server other than before.
func (n natsNode) nextServer(t *testing.T, before survey.NATSServer) survey.NATSServer {
	t.Helper()
	fixtures.Eventually(t, "the node connects", func() bool { return n.link.up.Load() && n.Server().ID != before.ID })
	return n.Server()
}

// One name leads to a server, and then to another process at another address.
func TestWhatANodeKnowsOfARestartedServer(t *testing.T) {
	t.Parallel()
	_, leaf := runHub(t)
	named := func(name string) server.Options { return server.Options{ServerName: name} }
	namedLeaf := func(name string) server.Options { return server.Options{ServerName: name, LeafNode: leaf()} }
	for name, tc := range map[string]struct {
		first, second   server.Options
		isAlone, isSame bool
	}{
		"a single server":                 {isAlone: true},
		"a single server with a new name": {first: named("a"), second: named("b"), isAlone: true},
		"a server of a cluster":           {first: clustered("a"), second: clustered("a"), isSame: true},
		"another server of a cluster":     {first: clustered("a"), second: clustered("b")},
		"a cluster without names":         {first: clustered(""), second: clustered("")},
		"a leaf node":                     {first: namedLeaf("a"), second: namedLeaf("a"), isSame: true},
		"another leaf node":               {first: namedLeaf("b"), second: namedLeaf("c")},
	} {
		t.Run(name, func(t *testing.T) {
			first := runServer(t, tc.first)
			link := natstest.NewLink(t, first.Addr().String())
			n := startNATS(t, "nats://"+link.Addr(), 1, nil)
			before := n.nextServer(t, survey.NATSServer{})

			first.Shutdown()
			link.Lead(runServer(t, tc.second).Addr().String())
			after := n.nextServer(t, before)
			if before.IsAlone != tc.isAlone || after.IsAlone != tc.isAlone || after.Is(before) != tc.isSame {
				t.Errorf("%+v follows %+v; want alone: %v, the same: %v", after, before, tc.isAlone, tc.isSame)
			}
		})
	}
}

func TestSignsOfASecondLeafNodeWithoutAName(t *testing.T) {
	t.Parallel()
	hub, leaf := runHub(t)
	a, b := runServer(t, server.Options{LeafNode: leaf()}), runServer(t, server.Options{LeafNode: leaf()})
	fixtures.Eventually(t, "the leaf nodes connect", func() bool { return hub.NumLeafNodes() == 2 })

	listing := startNATS(t, a.ClientURL()+","+b.ClientURL(), 1, nil)
	if listed := listing.nextServer(t, survey.NATSServer{}); listed.IsAlone || !listed.HasOthers {
		t.Error("a server is alone although the URL lists two")
	}

	link := natstest.NewLink(t, a.Addr().String())
	n := startNATS(t, "nats://"+link.Addr(), 2, nil)
	n.nextServer(t, survey.NATSServer{})
	link.Lead(b.Addr().String())
	fixtures.Eventually(t, "a probe shows the second leaf node", func() bool {
		return n.probe(t.Context()) == nil && !n.Server().IsAlone && n.Server().HasOthers
	})
}

func TestANodeMovesToAServerThatItsURLOmits(t *testing.T) {
	t.Parallel()
	first := runServer(t, clustered(""))
	servers := []*server.Server{first}
	for range 2 {
		o := clustered("")
		o.Routes = server.RoutesFromStr(fmt.Sprint("nats://", first.ClusterAddr()))
		servers = append(servers, runServer(t, o))
	}
	n := startNATS(t, first.ClientURL(), 1, nil)
	fixtures.Eventually(t, "the node discovers the cluster", func() bool {
		return n.link.up.Load() && len(n.conn.Load().Servers()) == len(servers)
	})

	for _, i := range []int{2, 1, 0} {
		peer := startNATS(t, servers[i].ClientURL(), 2, nil)
		want := peer.nextServer(t, survey.NATSServer{})
		fixtures.Eventually(t, "the node moves", func() bool {
			n.MoveTo(t.Context(), want)
			return n.Server().Is(want)
		})
		n.in.drain()
		msg := fmt.Append(nil, "at server ", i)
		fixtures.Eventually(t, "a message arrives", func() bool {
			peer.Broadcast(msg) // NATS drops it if the server does not have the node's subscription yet.
			return len(n.in) > 0 && string(<-n.in) == string(msg)
		})
	}
}
