package propagation

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"rescind/bench/internal/fixture"
	"rescind/cluster"
	"rescind/internal/testing/netfault"
)

// regionCluster is an in-process cluster that spans several regions. The nodes of a region gossip with each other and
// use the region's NATS server. The first region's server is the hub, and the other servers are its leaf nodes, each
// over its own link. Only the latency of the links is simulated.
type regionCluster struct {
	geography
	nodes []*cluster.Node  // region by region
	links []*netfault.Link // to the hub, from region 1 on
}

// geography describes the regions and the links between them.
type geography struct {
	regions, each int           // the number of regions, and of nodes in each
	delay         time.Duration // of each link, one way

	ping   time.Duration // the servers' ping interval; three missed pings close a connection
	redial time.Duration // how long a leaf node waits between two tries
}

// withRegions calls use with a new cluster that has formed.
func withRegions(ctx context.Context, g geography, use func(*regionCluster) error) error {
	return fixture.With("", func(f *fixture.Fixture) error {
		r := &regionCluster{geography: g}
		urls, err := r.startServers(f)
		if err != nil {
			return err
		}
		place := func(i int, cfg *cluster.Config) {
			cfg.Gossip.Join = cfg.Gossip.Join[i-i%g.each:] // its own region only
			cfg.NATS = &cluster.NATS{URL: urls[i/g.each]}
		}
		cfg := fixture.ClusterConfig{Nodes: g.regions * g.each, Transports: "gossip", Configure: place}
		c, err := f.StartCluster(ctx, cfg)
		if err != nil {
			return err
		}
		r.nodes = c.Nodes
		return use(r)
	})
}

// startServers starts the NATS server of each region, and the links to the hub.
func (r *regionCluster) startServers(f *fixture.Fixture) (urls []string, err error) {
	urls = make([]string, r.regions)
	off := server.CompressionOpts{Mode: server.CompressionOff} // what is encrypted does not compress
	var hub *server.LeafNodeOpts
	for region := range urls {
		o := &server.Options{ServerName: "region-" + regionName(region), PingInterval: r.ping, MaxPingsOut: 2}
		o.LeafNode.Compression, o.LeafNode.ReconnectInterval = off, r.redial
		if region == 0 {
			hub = &o.LeafNode
			hub.Host, hub.Port = "127.0.0.1", server.RANDOM_PORT
			hub.NoAdvertise = true // else leaf nodes learn the hub's own address, and come back around the link
		} else {
			link, err := netfault.NewLink(netfault.Config{To: fmt.Sprint("127.0.0.1:", hub.Port), Delay: r.delay})
			if err != nil {
				return nil, err
			}
			f.Defer(link.Close)
			r.links = append(r.links, link)
			remote := &server.RemoteLeafOpts{URLs: []*url.URL{{Scheme: "nats", Host: link.Addr()}}, Compression: off}
			o.LeafNode.Remotes = []*server.RemoteLeafOpts{remote}
		}
		if urls[region], err = f.NATS(o); err != nil {
			return nil, err
		}
	}
	return urls, nil
}

// hops returns how many links lie between two nodes.
func (g geography) hops(from, to int) int {
	switch a, b := from/g.each, to/g.each; {
	case a == b:
		return 0
	case a == 0 || b == 0:
		return 1
	default:
		return 2
	}
}

func regionName(i int) string { return string(rune('a' + i)) }

// linkFailure is one way in which a link fails.
type linkFailure struct {
	name, figure string
	begin        func(*netfault.Link)
}

var linkFailures = []linkFailure{
	{"traffic stops without any error", "silent", (*netfault.Link).Silence},
	{"connections end, and new ones are refused", "broken", (*netfault.Link).Break},
}

// deployed has the NATS server settings of deploy/regions.
var deployed = geography{ping: 2 * time.Second, redial: time.Second}
