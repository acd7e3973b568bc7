package cluster

import (
	"bytes"
	"errors"
	"testing"
	"time"

	"rescind"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/gossip"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/replica"
	"rescind/internal/testing/fixtures"
)

// forgottenVersion names an origin that no node knows, like that of a replica which stopped a thousand starts ago.
const forgottenVersion = "00000000000000ff.1.7"

// withItsFollower returns the member and a new follower of it, by a name for messages. A member in memory serves no
// followers.
func withItsFollower(t *testing.T, member *Node) map[string]nodeapi.Own {
	nodes := map[string]nodeapi.Own{"member": member}
	if member.InMemory() {
		return nodes
	}
	f := must(follower.Open(t.Context(), follower.Config{
		Parents: []string{member.FollowAddr()},
		Key:     stream.DeriveKeys(member.cfg.Key, "rescind").FollowerText(),
		Logger:  quiet,
	}))
	t.Cleanup(func() { f.Close() })
	nodes["follower"] = f
	return nodes
}

func TestVersionOfAForgottenOrigin(t *testing.T) {
	t.Parallel()
	withNames := func(c *Config) {
		followed(c)
		c.Members = threeNames
	}
	for name, start := range map[string]func(*testing.T) *Node{
		"disks":         func(t *testing.T) *Node { return newRigWith(t, 2, true, false, followed).nodes[0] },
		"named members": func(t *testing.T) *Node { return newRigWith(t, 3, false, true, withNames).nodes[0] },
		"shared log":    func(t *testing.T) *Node { return newLogRig(t, 2, followed).nodes[0] },
		"memory":        func(t *testing.T) *Node { return newReplicas(t, 2, true, false).nodes[0] },
	} {
		runVirtuallyIf(t, name == "memory", name, func(t *testing.T) { // The others have a follower.
			for role, n := range withItsFollower(t, start(t)) {
				fixtures.Eventually(t, "the "+role+" holds the version", func() bool {
					return n.WaitFor(t.Context(), forgottenVersion) == nil
				})
			}
		})
	}
}

// A fleet in memory slows its heartbeats, and must speed them up if its staleness bound is to advance within the wait.
func TestOnlyAnUnknownOriginHurriesTheHeartbeats(t *testing.T) {
	inVirtualTime(t, testOnlyAnUnknownOriginHurriesTheHeartbeats)
}

func testOnlyAnUnknownOriginHurriesTheHeartbeats(t *testing.T) {
	r := newReplicas(t, 2, true, false)
	n := r.nodes[0]
	known := r.revoke(1, "known", rescind.AckAll).Version
	_ = n.WaitFor(t.Context(), known+"0")
	if n.pace.needsTightBound() {
		t.Error("the version of a member keeps heartbeats fast")
	}
	_ = n.WaitFor(t.Context(), forgottenVersion)
	if !n.pace.needsTightBound() {
		t.Error("the version of an unknown origin leaves heartbeats slow")
	}
}

// The nodes call themselves up to date once they have forgotten a member, although it runs behind a partition.
func TestVersionFromBehindAPartitionWaits(t *testing.T) {
	t.Parallel()
	for name, store := range map[string]func(*Config){"disks": followed, "memory": inMemory} {
		runVirtuallyIf(t, name == "memory", name, func(t *testing.T) { // The others have a follower.
			r := newRigWith(t, 2, false, true, func(c *Config) {
				store(c)
				c.Key = bytes.Repeat([]byte{7}, 32)
			})
			member, away := r.nodes[0], r.nodes[1]
			nodes := withItsFollower(t, member)
			before := r.revoke(1, "before", rescind.AckAll).Version
			for _, n := range nodes {
				fixtures.Eventually(t, "the version arrives", func() bool { return n.WaitFor(t.Context(), before) == nil })
			}

			must(0, away.SetTransportKeys([][]byte{bytes.Repeat([]byte{8}, 32)}))
			policy := *member.state.currentPolicy()
			policy.ForgetAfter = 3 * time.Second // Before the partition, a busy machine could exceed this.
			must(0, member.SetPolicy(policy))
			fixtures.Eventually(t, "the member is forgotten", func() bool { return len(member.state.members()) == 0 })
			behind := r.revoke(1, "behind", rescind.AckLocal).Version
			for role, n := range nodes {
				if err := n.WaitFor(t.Context(), before); err != nil {
					t.Errorf("%s: the version from before the partition: %v", role, err)
				}
				if err := n.WaitFor(t.Context(), behind); !errors.Is(err, rescind.ErrBehind) {
					t.Errorf("%s: the version from behind the partition: %v", role, err)
				}
			}
		})
	}
}

// The protocol keeps the positions of only a few forgotten members, and a partition can cut off more. A node with a
// shared log needs no such positions, because the log has the records of every member.
func TestOnlyANodeWithoutASharedLogRemembersFormerOrigins(t *testing.T) {
	inVirtualTimeWithNATS(t, testOnlyANodeWithoutASharedLogRemembersFormerOrigins)
}

func testOnlyANodeWithoutASharedLogRemembersFormerOrigins(t *testing.T) {
	former := gossip.StreamProgress{Origin: 0xff, At: gossip.Position{Epoch: 1, Seq: 7}, Based: true}
	version := replica.Version{Origin: former.Origin, At: former.At}.String()
	for n, wantsHeld := range map[*Node]bool{alone(t, nil): true, newLogRig(t, 1, followed).nodes[0]: false} {
		must(0, n.Close()) // The test takes the place of the loop.
		n.replica.Versions.Publish([]gossip.StreamProgress{former})
		n.replica.Versions.Publish(nil)
		if err := n.replica.WaitFor(t.Context(), version); (err == nil) != wantsHeld {
			t.Errorf("with a shared log: %v; WaitFor returns %v", !wantsHeld, err)
		}
	}
}
