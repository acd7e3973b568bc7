package outages

import (
	"flag"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
	"rescind/internal/testing/sqltest"
)

var (
	previousAPI   = flag.String("outages.previous", "", "the program of site.API, as the last release builds it")
	previousHello = flag.String("outages.previous-hello", "", "examples/hello, as the last release builds it")
	helloOverride = flag.String("outages.hello", "", "a build of examples/hello to test instead of this tree")
	apiOverride   = flag.String("outages.api", "", "a build of site.API to test instead of this tree")
)

func TestMain(m *testing.M) { launch.Main(m, 4) }

// The manual promises these limits. They are repeated here, so that a change in the product cannot relax them.
const (
	maxLag          = 10 * time.Second
	maxJetStreamLag = 15 * time.Second
	maxRecovery     = 5 * time.Second
)

// mode is a way to keep the list.
type mode struct {
	name     string
	database sqltest.Kind

	natsServers int // If this is not 0, the nodes have so many NATS servers, and no gossip.

	isLight     bool // The replicas use sqlguard, which has no gossip.
	hasFollower bool // The last node follows the others.
	hasDisks    bool // The nodes are servers, and named members.
	hasStream   bool // The nodes are servers, and keep the list in JetStream.

	isHello       bool // The nodes run examples/hello, whose seed is a name in DNS.
	hasFixedSeeds bool // The nodes of examples/hello list each other's addresses instead.
	isBusy        bool // The users send more requests.
}

var (
	postgres  = mode{name: "PostgreSQL", database: sqltest.Postgres}
	mariaDB   = mode{name: "MariaDB", database: sqltest.MariaDB}
	light     = mode{name: "sqlguard", database: sqltest.Postgres, isLight: true}
	followers = mode{name: "followers", database: sqltest.Postgres, hasFollower: true}
	memory    = mode{name: "memory"}
	disks     = mode{name: "disks", hasDisks: true}
	jetStream = mode{name: "JetStream", hasStream: true}

	dnsSeed     = mode{name: "DNS", isHello: true}
	fixedSeeds  = mode{name: "fixed seeds", isHello: true, hasFixedSeeds: true}
	natsAlone   = mode{name: "NATS alone", isHello: true, natsServers: 1}
	natsCluster = mode{name: "NATS cluster", isHello: true, natsServers: 3}
	busy        = mode{name: "busy", isHello: true, isBusy: true}
)

// fleet is a site whose nodes keep their list in one mode.
type fleet struct {
	*site.Site
	mode
	nodes []*site.Node
}

// newFleet starts the servers that the mode needs. It adds count nodes, and does not start them.
func newFleet(t *testing.T, m mode, count int) *fleet {
	config := site.Config{Program: site.API, Namespaces: true, Database: m.database}
	config.Gossip = !m.isLight && m.natsServers == 0
	config.Program.Path = *apiOverride
	if m.hasDisks || m.hasStream {
		config.Program = site.Server
	}
	if m.isHello {
		config.Program = site.PlainHello()
		config.Program.Path = *helloOverride
	}
	f := &fleet{Site: site.New(t, config), mode: m}
	f.nodes = f.AddNodes(count)

	switch {
	case m.isLight:
		for _, n := range f.nodes {
			makeLight(n)
		}
	case m.natsServers == 1:
		f.Env = append(f.Env, f.AddNATS("# no cluster").Variable())
	case m.natsServers > 1:
		var urls []string
		for range m.natsServers {
			urls = append(urls, "nats://"+f.AddNATS().Addr())
		}
		f.Env = append(f.Env, "RESCIND_NATS_URL="+strings.Join(urls, ","))
	case m.hasFollower:
		makeFollower(f.nodes[count-1], f.nodes[:count-1])
	case m.hasFixedSeeds:
		f.Env = append(f.Env, site.Seeds(site.GossipPort, f.nodes...))
	case m.hasDisks:
		f.NameMembers(f.nodes...)
	case m.hasStream:
		nats := f.AddNATS(fmt.Sprintf("jetstream {store_dir: %q, sync_interval: always}", t.TempDir()))
		f.Env = append(f.Env, nats.Variable(),
			"RESCIND_STORE_KIND=jetstream", "RESCIND_STORE_REPLICAS=1", "RESCIND_STORE_DANGEROUSLY_ASSUME_SYNC=true")
	}
	return f
}

func makeLight(n *site.Node) {
	n.API.IsLight = true
	n.Gossips = false
}

func makeFollower(n *site.Node, parents []*site.Node) {
	var feeds []string
	for _, parent := range parents {
		feed := net.JoinHostPort(parent.IP, "7947")
		parent.Env = append(parent.Env, "RESCIND_FOLLOW_LISTEN="+feed)
		feeds = append(feeds, feed)
	}
	n.Env = append(n.Env, "RESCIND_CLUSTER_FOLLOW="+strings.Join(feeds, ","), "RESCIND_GOSSIP_OFF=")
	n.API.Driver = ""
	n.Gossips = false
}

// start runs the nodes, and lets users visit them.
func (f *fleet) start() *users {
	f.Run(f.nodes...)
	f.ProveOneList(f.nodes...)
	return f.newUsers(f.nodes...)
}

// expectNoLateToken fails the test if an ended token has passed for longer than the mode allows.
func (f *fleet) expectNoLateToken(seen tally) {
	f.T.Helper()
	limit := maxLag
	if f.hasStream {
		limit = maxJetStreamLag
	}
	if seen.longestPass > limit {
		f.T.Errorf("an ended token passed %v after its logout's 200, want at most %v", seen.longestPass, limit)
	}
	if seen.logouts == 0 {
		f.T.Error("no logout got 200, so the test has shown nothing")
	}
}
