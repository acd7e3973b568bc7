//go:build unix

package followers_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"
	"time"

	"rescind"
	"rescind/cluster"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/netfault"
	"rescind/internal/testing/proc"
)

// TestRelayProcess is the parent that TestParentHangsOrDies stops. It ends with its input.
func TestRelayProcess(t *testing.T) {
	if parent := os.Getenv("RELAY_OF"); parent != "" {
		open(t, func(c *follower.Config) {
			c.Name, c.Listen, c.Key = "relay", os.Getenv("RELAY_AT"), stream.DeriveKeys(secret, "rescind").RelayText()
		}, parent)
		io.Copy(io.Discard, os.Stdin)
	}
}

func TestParentHangsOrDies(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string]func(*proc.Process){
		"SIGSTOP": func(p *proc.Process) { p.Pause() }, "SIGKILL": (*proc.Process).Kill,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes, parents := members(t, 1)
			addr, cmd := must(proc.FreeAddr()), exec.Command(os.Args[0], "-test.run", "TestRelayProcess")
			cmd.Env = append(os.Environ(), "RELAY_OF="+parents[0], "RELAY_AT="+addr)
			defer must(cmd.StdinPipe()).Close()
			relay := must(proc.Start("relay", cmd))
			defer relay.Kill()
			spare := must(netfault.NewLink(netfault.Config{}))
			defer spare.Close()

			n := open(t, nil, addr, spare.Addr())
			fault(relay)
			spare.Lead(parents[0])
			must(nodes[0].Revoke(patient(t), revocation("meanwhile"), rescind.AckLocal))
			refusesTruthfully(t, n, "meanwhile")
			fixtures.Eventually(t, "it follows the member", func() bool { return n.Status().Parent == "m1" })
		})
	}
}

// A balancer drops what is under way in both directions, and then ends the connection.
func TestBalancerResets(t *testing.T) {
	t.Parallel()
	nodes, parents := members(t, 1)
	balancer := must(netfault.NewLink(netfault.Config{To: parents[0]}))
	defer balancer.Close()
	n := open(t, nil, balancer.Addr())
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	for i := range 4 {
		down, up := fmt.Sprint("down", i), fmt.Sprint("up", i)
		balancer.There.Set(netfault.Drop)
		balancer.Back.Set(netfault.Drop)
		if _, err := n.Revoke(gone, revocation(up), rescind.AckLocal); err == nil {
			t.Fatal("there is a receipt, and no member has answered")
		}
		must(nodes[0].Revoke(patient(t), revocation(down), rescind.AckLocal))
		balancer.Break()
		balancer.Restore()
		refusesTruthfully(t, n, down)
		refuses(t, nodes[0], up)
	}
}

// More followers start at once than the member sends snapshots to. None is ready before it holds every record, and the
// member counts none of them. Package stream starts a large herd in virtual time.
func TestHerd(t *testing.T) {
	member := loneMember(t, func(c *cluster.Config) { c.Followers.Snapshots = 2 })
	must(member.Revoke(patient(t), revocation("before"), rescind.AckLocal))
	herd, parents := make([]*follower.Node, 20), []string{member.FollowAddr()}
	key := stream.DeriveKeys(secret, "rescind").FollowerText()
	for i := range herd {
		herd[i] = must(follower.Start(follower.Config{Parents: parents, Key: key, Logger: quiet}))
		defer herd[i].Close()
	}
	for _, n := range herd {
		select {
		case <-n.Ready():
		case <-time.After(patience):
			t.Fatalf("a follower is not ready: %+v", n.Status())
		}
		if v := n.Check(tokenOf("before")); v != rescind.Revoked {
			t.Fatalf("a ready follower says %v", v)
		}
	}
	receipt := must(member.Revoke(patient(t), revocation("after"), rescind.AckAll))
	if len(receipt.Acknowledged)+len(receipt.Missing)+len(member.Status().Members) > 0 {
		t.Errorf("followers are counted: %+v", receipt)
	}
	for _, n := range herd {
		refuses(t, n, "after")
	}
}
