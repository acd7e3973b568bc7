package cluster

import (
	"os"
	"testing"

	"rescind"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
)

func followed(c *Config) { c.Followers = &Followers{Listen: "127.0.0.1:0"} }

// outlast attaches a follower to the first member, disconnects it during history, and then sends it to the first
// member again. The follower must accept that member, and must still refuse one of another cluster.
func outlast(t *testing.T, r *rig, history func()) {
	t.Helper()
	way, err := netfault.NewLink(netfault.Config{To: r.nodes[0].FollowAddr()})
	if err != nil {
		t.Fatal(err)
	}
	defer way.Close()
	f, err := follower.Open(t.Context(), follower.Config{
		Parents: []string{way.Addr()}, Key: stream.DeriveKeys(r.nodes[0].cfg.Key, "rescind").FollowerText(), Logger: quiet,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	way.Silence() // unlike Break, this keeps the follower's pauses between attempts short
	history()
	send := func(to *Node) {
		fixtures.Eventually(t, "the member is ready", to.life.isReady)
		way.Lead(to.FollowAddr())
		way.Break()
		way.Restore()
	}
	send(r.nodes[0])
	r.revokeUntilStored(0, "later")
	fixtures.Eventually(t, "the follower follows again", func() bool {
		return f.Check(tokenOf("later")) == rescind.Revoked
	})
	if other := f.Status().OtherCluster; other != "" {
		t.Errorf("the follower says: %s", other)
	}
	send(newRigWith(t, 1, false, false, followed).nodes[0])
	fixtures.Eventually(t, "the follower refuses another cluster", func() bool { return f.Status().Orphaned })
}

// replaceAll gives one member after the other an empty data directory.
func (r *rig) replaceAll() {
	for i := range r.nodes {
		r.stop(i)
		if err := os.RemoveAll(r.cfgs[i].DataDir); err != nil {
			r.t.Fatal(err)
		}
		fixtures.Eventually(r.t, "the new member is ready", r.start(i).life.isReady)
	}
}

func (r *rig) restartAll(change func(*Config)) {
	for i := range r.nodes {
		r.stop(i)
	}
	for i := range r.nodes {
		change(&r.cfgs[i])
		r.start(i)
	}
}

func TestFollowersOutlastTheMembers(t *testing.T) {
	t.Parallel()
	name := func(c *Config) { followed(c); c.Members = threeNames }
	for history, test := range map[string]func(*testing.T){
		"open members are replaced": func(t *testing.T) {
			r := newRigWith(t, 3, true, false, followed)
			outlast(t, r, r.replaceAll)
		},
		"named members are replaced": func(t *testing.T) {
			r := newRigWith(t, 3, true, false, name)
			outlast(t, r, r.replaceAll)
		},
		"an open cluster gets a list": func(t *testing.T) {
			r := newRigWith(t, 3, true, false, followed)
			outlast(t, r, func() { r.restartAll(name) })
		},
		"two single nodes merge": func(t *testing.T) {
			r, other := newRigWith(t, 1, false, false, followed), newRigWith(t, 1, false, false, followed)
			outlast(t, r, func() {
				other.stop(0)
				other.cfgs[0].Name = "n1"
				r.cfgs, r.nodes = append(r.cfgs, other.cfgs[0]), append(r.nodes, nil)
				r.start(1)
				r.restartAll(func(c *Config) { c.Gossip = &Gossip{Bind: "127.0.0.1:0"} })
				r.nodes[0], r.nodes[1] = r.nodes[1], r.nodes[0]
				fixtures.Eventually(t, "they have met", func() bool { return r.nodes[0].Staleness().Bound > 0 })
			})
		},
		"all nodes of a shared log restart": func(t *testing.T) {
			r := newLogRig(t, 2, followed)
			outlast(t, r.rig, func() { r.restartAll(followed) })
		},
	} {
		t.Run(history, func(t *testing.T) { t.Parallel(); test(t) })
	}
}
