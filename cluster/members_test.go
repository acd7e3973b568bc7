package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/internal/network/embedded"
	"rescind/internal/testing/fixtures"
)

var threeNames = []string{"n0", "n1", "n2"}

// named makes a rig of three named members that refuse checks while they may be more
// than two seconds behind a majority.
func named(t *testing.T, gossip, nats bool) *rig {
	return newRigWith(t, 3, gossip, nats, func(c *Config) {
		c.Members, c.RejectStale, c.MaxStaleness = threeNames, true, 2*time.Second
	})
}

// always reports the first check within d that does not get the wanted answer.
func always(t *testing.T, d time.Duration, want rescind.Verdict, nodes ...*Node) {
	t.Helper()
	poll := time.NewTicker(2 * time.Millisecond)
	defer poll.Stop()
	for began := time.Now(); time.Since(began) < d; <-poll.C {
		for _, n := range nodes {
			if v := n.Check(tokenOf("live")); v != want {
				t.Fatalf("after %v %s answers %v; want %v; %v", time.Since(began), n.cfg.Name, v, want, n.Status().Reasons)
			}
		}
	}
}

// Three members work normally with one down. With two down, the last refuses checks, confirms nothing, and still
// rejects the tokens that it knows to be revoked. It recovers when one member returns.
func TestNamedMajority(t *testing.T) {
	t.Parallel()
	eachMode(t, func(t *testing.T, gossip, nats bool) {
		r := named(t, gossip, nats)
		if receipt := r.revoke(0, "a", rescind.AckDefault); len(receipt.Acknowledged) == 0 {
			t.Errorf("a receipt of nobody: %+v", receipt)
		}
		if receipt := r.revoke(1, "all", rescind.AckAll); len(receipt.Missing) != 0 || len(receipt.Acknowledged) != 2 {
			t.Errorf("ack=all: %+v", receipt)
		}
		r.stop(2)
		always(t, 3*time.Second, rescind.Valid, r.nodes[0], r.nodes[1])
		if receipt := r.revoke(1, "b", rescind.AckMajority); !slices.Equal(receipt.Missing, []string{"n2"}) {
			t.Errorf("missing are %v; want n2", receipt.Missing)
		}
		if q := r.nodes[0].Status().Quorum; q.Reached != 2 || q.Need != 2 || q.Size != 3 ||
			!slices.Equal(q.Missing, []string{"n2"}) {
			t.Errorf("quorum %+v", q)
		}

		r.stop(1)
		stopped := time.Now()
		fixtures.Eventually(t, "the last refuses checks", func() bool {
			alone := time.Since(stopped)
			v := r.nodes[0].Check(tokenOf("live"))
			if alone > r.nodes[0].MaxStaleness() && v != rescind.Stale {
				t.Fatalf("after %v without a majority, the verdict is %v", alone, v)
			}
			return v == rescind.Stale
		})
		if v := r.nodes[0].Check(tokenOf("b")); v != rescind.Revoked {
			t.Errorf("what it knows to be revoked is %v", v)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: iss, ID: "c"}
		if _, err := r.nodes[0].Revoke(ctx, rescind.Revocation{Key: key}, rescind.AckMajority); !errors.Is(err,
			rescind.ErrUnconfirmed) {
			t.Errorf("a majority of one: %v", err)
		}

		r.start(1)
		for _, i := range []int{0, 1} {
			fixtures.Eventually(t, "all is well", func() bool { return r.nodes[i].Check(tokenOf("live")) == rescind.Valid })
		}
		r.refused("c")
	})
}

// TestNamedRestartOfAll: members that were all stopped come up by themselves.
func TestNamedRestartOfAll(t *testing.T) { inVirtualTime(t, testNamedRestartOfAll) }

func testNamedRestartOfAll(t *testing.T) {
	r := named(t, true, false)
	r.revoke(0, "a", rescind.AckMajority)
	for i := range r.nodes {
		r.stop(i)
	}
	for i := range r.nodes {
		r.start(i)
	}
	for _, n := range r.nodes {
		fixtures.Eventually(t, "ready", func() bool { return n.Check(tokenOf("live")) == rescind.Valid })
	}
	r.refused("a")
}

// A member with an empty data directory counts towards no majority until both others have reported what they hold, and
// no timeout makes it ready.
func TestNamedDataDirLost(t *testing.T) { inVirtualTime(t, testNamedDataDirLost) }

func testNamedDataDirLost(t *testing.T) {
	r := named(t, false, true)
	r.revoke(0, "a", rescind.AckAll)
	for i := range r.nodes {
		r.stop(i)
	}
	if err := os.RemoveAll(r.cfgs[2].DataDir); err != nil {
		t.Fatal(err)
	}
	r.cfgs[2].JoinTimeout = 100 * time.Millisecond
	r.start(2)
	r.start(0)
	fixtures.Eventually(t, "the empty data directory waits for both others", func() bool {
		return slices.ContainsFunc(r.nodes[2].Status().Reasons, func(r Reason) bool {
			return r.Kind == ReasonNoMajority && strings.Contains(r.Text, "accept-loss")
		})
	})
	always(t, time.Second, rescind.Unknown, r.nodes[2])
	if q := r.nodes[0].Status().Quorum; q.Reached > 1 {
		t.Errorf("it is counted: %+v", q)
	}
	r.start(1)
	for _, n := range r.nodes {
		fixtures.Eventually(t, "ready", func() bool { return n.Check(tokenOf("live")) == rescind.Valid })
	}
	r.refused("a")
	if q := r.nodes[2].Status().Quorum; !q.Whole {
		t.Errorf("quorum %+v", q)
	}
}

// With two of three data directories lost, the cluster waits until an administrator accepts the loss at one of those
// members. The cluster then holds the third member's records.
func TestNamedAcceptLoss(t *testing.T) { inVirtualTime(t, testNamedAcceptLoss) }

func testNamedAcceptLoss(t *testing.T) {
	r := named(t, true, false)
	r.revoke(0, "a", rescind.AckLocal)
	r.refused("a")
	r.stop(0)
	r.revoke(1, "lost", rescind.AckMajority)
	lost, start := minted("lost"), r.nodes[1].ListStart()
	for _, i := range []int{1, 2} {
		r.stop(i)
		if err := os.RemoveAll(r.cfgs[i].DataDir); err != nil {
			t.Fatal(err)
		}
	}
	for i := range r.nodes {
		emptyForAnHour(&r.cfgs[i]) // The setting undoes no accepted loss.
		r.start(i)
	}
	always(t, 2*time.Second, rescind.Unknown, r.nodes[1], r.nodes[2])
	if err := r.nodes[0].AcceptLoss(t.Context()); err == nil || r.nodes[0].ListStart().After(start) {
		t.Error("a member that counts accepts a loss")
	}
	if err := r.nodes[1].AcceptLoss(t.Context()); err != nil {
		t.Fatal(err)
	}
	next := minted("the next login")
	for _, n := range r.nodes {
		fixtures.Eventually(t, "ready", func() bool {
			if n.Check(lost) == rescind.Valid {
				t.Fatalf("%s accepts a token whose logout was lost", n.cfg.Name)
			}
			return n.Check(next) == rescind.Valid
		})
		wantVerdict(t, n, lost, rescind.Predated)
	}
	r.refused("a")
}

// A node without the member list learns who the members are, and that it should follow them. No timeout makes it ready.
func TestNotNamed(t *testing.T) { inVirtualTime(t, testNotNamed) }

func testNotNamed(t *testing.T) {
	r := named(t, true, false)
	cfg := Config{
		Name: "n3", DataDir: t.TempDir(), Logger: quiet, JoinTimeout: 200 * time.Millisecond,
		Gossip: &Gossip{Bind: "127.0.0.1:0", Join: []string{r.nodes[0].GossipAddr()}},
	}
	n, err := testStart(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	fixtures.Eventually(t, "it is notified", func() bool {
		st := n.Status()
		return Has(st.Reasons, ReasonNotNamed) && strings.Contains(fmt.Sprint(st.Reasons), "package follower")
	})
	always(t, time.Second, rescind.Unknown, n)
	fixtures.Eventually(t, "the members say that it is not counted", func() bool {
		return strings.Contains(fmt.Sprint(r.nodes[0].Status().Reasons), `"n3"`)
	})
	if st := r.nodes[0].Status(); len(st.Members) != 2 || !st.Staleness.Known {
		t.Errorf("%d members, staleness %v", len(st.Members), st.Staleness)
	}
}

// An open cluster is restarted with a member list, one node after another, and loses nothing.
func TestOpenClusterGetsNames(t *testing.T) { inVirtualTime(t, testOpenClusterGetsNames) }

func testOpenClusterGetsNames(t *testing.T) {
	r := newRig(t, 3, true, true)
	for i := range r.nodes {
		r.revoke(i, fmt.Sprint("a", i), rescind.AckAll)
	}
	for i := range r.nodes {
		r.stop(i)
		r.cfgs[i].Members = threeNames
		r.start(i)
	}
	for _, n := range r.nodes {
		fixtures.Eventually(t, "ready", func() bool {
			return n.Check(tokenOf("live")) == rescind.Valid && n.Status().Quorum.Whole
		})
	}
	for i := range r.nodes {
		r.refused(fmt.Sprint("a", i))
	}
}

// TestNamedListGrowsAndShrinks: a name is added and removed again by restarts with
// the new list, one node after the other.
func TestNamedListGrowsAndShrinks(t *testing.T) { inVirtualTime(t, testNamedListGrowsAndShrinks) }

func testNamedListGrowsAndShrinks(t *testing.T) {
	r := newRigWith(t, 3, false, true, func(c *Config) { c.Members = threeNames })
	r.revoke(0, "a", rescind.AckAll)
	cfg := r.cfgs[0]
	cfg.Name, cfg.DataDir = "n3", t.TempDir()
	r.cfgs, r.nodes = append(r.cfgs, cfg), append(r.nodes, nil)
	change := func(names []string, nodes ...int) {
		t.Helper()
		for _, i := range nodes {
			r.cfgs[i].Members = names
			if r.nodes[i] != nil {
				r.stop(i)
			}
			r.start(i)
			fixtures.Eventually(t, fmt.Sprintf("n%d ready with %v", i, names), func() bool {
				return r.nodes[i].Check(tokenOf("live")) == rescind.Valid
			})
		}
		for _, i := range nodes {
			fixtures.Eventually(t, "the list is in effect", func() bool {
				q := r.nodes[i].Status().Quorum
				return slices.Equal(q.Names, names) && q.Before == nil && len(q.Missing) == 0
			})
		}
	}
	change(append(slices.Clone(threeNames), "n3"), 0, 1, 2, 3)
	r.revoke(3, "b", rescind.AckAll)
	r.refused("a")
	r.refused("b")
	r.stop(3)
	change(threeNames, 0, 1, 2)
	if receipt := r.revoke(1, "c", rescind.AckAll); len(receipt.Acknowledged) != 2 {
		t.Errorf("receipt %+v", receipt)
	}
}

func TestSetMembers(t *testing.T) { inVirtualTime(t, testSetMembers) }

func testSetMembers(t *testing.T) {
	r := newRigWith(t, 4, false, true, func(c *Config) { c.Members = append(slices.Clone(threeNames), "n3") })
	r.revoke(3, "a", rescind.AckMajority)
	for want, names := range map[string][]string{"2 names": {"n0", "n1"}, "does not name n0": {"n1", "n2", "n3"},
		"0 names": nil} {
		if err := r.nodes[0].SetMembers(t.Context(), names); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v: got %v, want %q", names, err, want)
		}
	}
	for _, n := range r.nodes[:3] {
		if err := n.SetMembers(t.Context(), []string{"n2", "n1", "n0"}); err != nil {
			t.Fatal(err)
		}
	}
	fixtures.Eventually(t, "the list takes effect, and followers are sent it", func() bool {
		q := r.nodes[0].Status().Quorum
		return q.Size == 3 && q.Before == nil && slices.Equal(heartbeatToFollowers(r.nodes[0]).Members, threeNames)
	})
	r.stop(3)
	r.revoke(0, "b", rescind.AckAll)
}

func TestMembersConfig(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(*Config)
		want   string
	}{
		"two names":     {func(c *Config) { c.Members = []string{"a", "b"} }, "3 to 9"},
		"ten names":     {func(c *Config) { c.Members = strings.Split("a,b,c,d,e,f,g,h,i,j", ",") }, "3 to 9"},
		"twice":         {func(c *Config) { c.Members = []string{"a", "b", "a"} }, "twice"},
		"not this one":  {func(c *Config) { c.Members = []string{"b", "c", "d"} }, "cluster.follow"},
		"an empty name": {func(c *Config) { c.Members = []string{"a", "", "b"} }, "0 bytes"},
		"a shared log": {func(c *Config) {
			c.SharedLog, c.NATS = &SharedLog{}, &NATS{Embed: embedded.At("127.0.0.1:0")}
		}, "SharedLog"},
		"refuse isolated": {func(c *Config) { c.RefuseIsolated = true }, "RefuseIsolated"},
		"no transport":    {func(c *Config) { c.Gossip = nil }, "neither Gossip nor NATS"},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := Config{
				Name: "a", DataDir: t.TempDir(), Gossip: &Gossip{Bind: "127.0.0.1:0"}, Members: []string{"a", "b", "c"},
			}
			c.change(&cfg)
			if _, err := cfg.resolved(); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("the error is %v; want one that says %q", err, c.want)
			}
		})
	}
}

// TestNamedAlone: one name is a majority by itself.
func TestNamedAlone(t *testing.T) { inVirtualTime(t, testNamedAlone) }

func testNamedAlone(t *testing.T) {
	n := alone(t, func(c *Config) { c.Name, c.Members = "a", []string{"a"} })
	fixtures.Eventually(t, "ready", func() bool { return n.Check(tokenOf("live")) == rescind.Valid })
	key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: iss, ID: "x"}
	for _, ack := range []rescind.Ack{rescind.AckDefault, rescind.AckAll} {
		if _, err := n.Revoke(t.Context(), rescind.Revocation{Key: key}, ack); err != nil {
			t.Error(err)
		}
	}
}
