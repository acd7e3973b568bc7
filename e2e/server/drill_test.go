package server

import (
	"crypto/rand"
	"flag"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rescind/cmd/node/e2e/internal/launch"
	"rescind/cmd/node/e2e/internal/site"
)

// The drills follow docs/reference/upgrade.md, keys.md and backup.md with real processes under load.

var (
	drills    = flag.Bool("drills", false, "run the drills: upgrade, change of the key, disaster recovery")
	drillFrom = flag.String("drills.from", "", "the binary of the last release, from which TestDrillUpgrade starts")
)

// drill is a cluster under load. Nodes 0 to 2 are members, node 3 is a relay that follows them, and node 4 follows the
// relay.
type drill struct {
	*cluster
	load *drillLoad
}

const drillMembers = 3

var namedMembers = []string{"--cluster.members", "n0,n1,n2"}

func needDrills(t *testing.T) {
	if !*drills {
		t.Skip("takes minutes; run .ci/step drills")
	}
}

// newDrillCluster returns a cluster whose nodes have no key yet, so that they can read theirs from files.
func newDrillCluster(t *testing.T, count int) *cluster {
	c := newCluster(t, count, site.Config{Env: []string{"RESCIND_LOG_LEVEL=warn"}})
	c.Env = slices.DeleteFunc(c.Env, func(v string) bool { return strings.HasPrefix(v, "RESCIND_CLUSTER_KEY=") })
	return c
}

// gossipAmong returns the settings with which n gossips with the members.
func gossipAmong(n *site.Node, members []*site.Node) []string {
	var seeds []string
	for _, m := range members {
		seeds = append(seeds, m.GossipAddr())
	}
	return []string{"--gossip.bind", n.GossipAddr(), "--gossip.join", strings.Join(seeds, ",")}
}

// newDrill starts all nodes from program, the members with more settings, and then the load.
func newDrill(t *testing.T, program string, more ...string) *drill {
	d := &drill{cluster: newDrillCluster(t, drillMembers+2)}
	nats := d.AddNATS(jetStream(t))
	members := d.nodes[:drillMembers]
	feeds := freeAddrs(t, drillMembers)
	for i, n := range members {
		n.Env = []string{nats.Variable()}
		own := []string{"--cluster.key-file", d.file("cluster.key"), "--follow.listen", feeds[i]}
		n.Args = slices.Concat(own, gossipAmong(n, members), more)
	}
	relay := launch.FreeAddr(t)
	d.nodes[3].Args = []string{
		"--follow.key-file", d.file("relay.key"), "--cluster.follow", strings.Join(feeds, ","), "--follow.listen", relay,
	}
	d.nodes[4].Args = []string{"--follow.key-file", d.file("follower.key"), "--cluster.follow", relay}

	d.Program.Path = program
	d.Run(d.nodes...)
	d.load = startLoad(d.cluster)
	return d
}

// replace restarts these nodes from program, one at a time. After each, every node must have learned of new logouts
// at every other.
func (d *drill) replace(program string, nodes ...int) {
	d.Program.Path = program
	for _, i := range nodes {
		d.load.without(i, func() {
			d.nodes[i].Stop()
			d.nodes[i].Start()
			d.awaitReady()
		})
		d.load.awaitProgress()
	}
}

// refuses waits until all nodes refuse all of these tokens, and accept another.
func (d *drill) refuses(logouts []drillLogout) {
	for _, logout := range logouts {
		for _, n := range d.nodes {
			d.awaitReply(n, "GET /v1/check", logout.token.Raw, http.StatusUnauthorized, "")
		}
	}
	d.AwaitStatus(d.load.valid, http.StatusOK, d.nodes...)
	d.Note("all nodes refuse all %d tokens that were logged out", len(logouts))
}

// exchangeBans bans a user at each node in turn, and lifts that ban at the next one. All nodes must follow both times.
func (d *drill) exchangeBans() {
	for i, n := range d.nodes[:drillMembers] {
		user := rand.Text()
		path := "POST /v1/subjects/" + user
		wantEverywhere := func(status int, text string) {
			for _, other := range d.nodes {
				d.awaitReply(other, "GET /v1/check", d.mint(user), status, text)
			}
		}

		n.Expect("a ban", n.Send(path+"/suspend?ack=all", site.AdminToken), http.StatusCreated)
		wantEverywhere(http.StatusUnauthorized, `"suspended"`)

		next := d.nodes[(i+1)%drillMembers]
		next.Expect("a reinstatement", next.Send(path+"/reinstate?ack=all", site.AdminToken), http.StatusCreated)
		wantEverywhere(http.StatusOK, "")
	}
}

func TestDrillUpgrade(t *testing.T) {
	needDrills(t)
	if *drillFrom == "" {
		t.Skip("needs the last release; run .ci/nightly upgrade")
	}
	old := *drillFrom
	next := launch.Rescind(t)
	upgradeEmptyLists(t, old, next)
	for name, settings := range map[string][]string{"named": namedMembers, "open": {"--checks.on-stale", "serve"}} {
		t.Run(name, func(t *testing.T) {
			d := newDrill(t, old, slices.Concat(settings, strictOneTime)...)
			d.raceOneTimeTokens()
			d.replace(old, 0, 1, 2, 3, 4)
			d.load.logStaleness("restarts alone")

			d.replace(next, 4, 0, 1)
			d.load.awaitFresh()
			d.raceOneTimeTokens()
			d.exchangeBans()

			d.replace(next, 2, 3)
			d.load.awaitFresh()
			d.raceOneTimeTokens()
			d.load.logStaleness("upgrade")

			d.replace(old, 4, 0, 1)
			d.load.awaitFresh()
			d.exchangeBans()
			d.replace(old, 2, 3)
			d.load.logStaleness("downgrade")
			d.refuses(d.load.stop())
		})
	}
}

func TestDrillChangeKey(t *testing.T) {
	needDrills(t)
	for name, settings := range map[string][]string{"disks": namedMembers, "shared log": sharedLog} {
		t.Run(name, func(t *testing.T) {
			program := launch.Rescind(t)
			d := newDrill(t, program, settings...)
			leaked := t.TempDir()
			d.Must(os.CopyFS(leaked, os.DirFS(d.dir)))

			d.keys("cluster", "add")
			d.replace(program, 0, 1, 2, 3)
			d.keys("cluster", "use")
			d.replace(program, 4, 0, 3, 1, 2)
			if status := d.administer(d.nodes[0], "status").Output(); !strings.Contains(status, "change 1, step use") {
				t.Errorf("the status does not show the step:\n%s", status)
			}
			d.keys("cluster", "retire")
			d.replace(program, 0, 1, 2, 3)
			d.load.logStaleness("change of the key")

			logouts := d.load.stop()
			d.Kill(d.nodes...)
			d.Run(d.nodes...)
			d.refuses(logouts)

			foreign := regexp.MustCompile("not encrypted with this cluster's key|does not have this cluster's key")
			for n, file := range map[*site.Node]string{d.nodes[2]: "cluster.key", d.nodes[4]: "follower.key"} {
				n.Kill()
				n.Args[slices.Index(n.Args, d.file(file))] = filepath.Join(leaked, file)
				n.Start()
				d.Await("the old "+file+" is refused", func() bool {
					got := n.Send("GET /readyz", "")
					return got.Status == http.StatusServiceUnavailable && foreign.MatchString(got.Body+n.Process().Log())
				})
			}
		})
	}
}

func TestDrillRestore(t *testing.T) {
	needDrills(t)
	d := newDrill(t, launch.Rescind(t), namedMembers...)
	d.load.awaitProgress()
	held := d.load.heldBy(0)
	if len(held) == 0 {
		t.Fatal("n0 holds no logout")
	}
	d.run(at(d.nodes[0].Addr(), "backup", "backup.rescind")...)
	d.load.stop()

	for _, hasNewKey := range []bool{false, true} {
		d.loseDisks()
		site.Release(append(d.Good(), d.load.valid)...)
		if hasNewKey {
			d.keys("cluster", "add")
			d.keys("cluster", "use")
			d.keys("cluster", "retire")
		}
		d.Run(d.nodes...)
		for _, n := range d.nodes { // All logouts are lost, and none is undone.
			d.awaitReply(n, "GET /v1/check", held[0].token.Raw, http.StatusUnauthorized, "predated")
		}

		restore := at(d.nodes[1].Addr(), "restore", "backup.rescind")
		if hasNewKey {
			d.expect(d.try("", restore...), 1, "--allow-retired-key")
			restore = append(restore, "--allow-retired-key")
		}
		d.run(restore...)
		d.Kill(d.nodes...) // The restore is durable once the command has ended.
		d.Run(d.nodes...)
		for _, logout := range held {
			for _, n := range d.nodes {
				d.awaitReply(n, "GET /v1/check", logout.token.Raw, http.StatusUnauthorized, `"revoked"`)
			}
		}
		d.AwaitStatus(d.newSession("ada"), http.StatusOK, d.nodes...)
	}
}
