package cluster

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"testing"

	"rescind"
	"rescind/internal/testing/fixtures"
)

// A client floods the gossip port with packets of one size, oversized packets and idle connections. Members stay alive,
// and no record is lost from a burst of records that all have the same size.
func TestGossipFlood(t *testing.T) {
	t.Parallel()
	key := bytes.Repeat([]byte{7}, 32)
	r := newRigWith(t, 3, true, false, func(c *Config) { c.Key = key })
	target := r.nodes[1].GossipAddr()
	udp, err := net.Dial("udp", target)
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	for range 100 { // more than it takes at a time
		if conn, err := net.Dial("tcp", target); err == nil {
			defer conn.Close()
		}
	}
	equal, large := make([]byte, 300), make([]byte, 60_000)
	rand.Read(equal)
	rand.Read(large)
	equal[0], large[0] = 'D', 'D' // as messages of ours begin
	flood := func() {
		for i := range 2000 {
			equal[1], equal[2] = byte(i), byte(i>>8)
			udp.Write(equal) // what the host refuses is as good as lost
			if i%20 == 0 {
				udp.Write(large)
				udp.Write(large[1:]) // as memberlist's own, perhaps
			}
		}
	}
	var ids []string
	for _, prefix := range fixtures.Sample([]string{"a-"}, []string{"a-", "b-", "c-", "d-"}) {
		flood()
		ids = append(ids, r.burst(0, 500, prefix)...)
	}
	for _, id := range ids {
		r.refused(id)
	}
	for i, n := range r.nodes {
		fixtures.Eventually(t, fmt.Sprintf("node %d holds all for alive", i), func() bool {
			return !slices.ContainsFunc(n.Status().Members, func(m Member) bool { return m.State != MemberAlive })
		})
	}
	fixtures.Eventually(t, "the flood is counted", func() bool { return r.nodes[1].Status().Counters.Refused > 0 })
}

// A name is only a label. Two nodes with the same name are two members, and both count.
func TestTwoNodesOfOneName(t *testing.T) {
	t.Parallel()
	eachMode(t, func(t *testing.T, gossip, nats bool) {
		r := newRigWith(t, 3, gossip, nats, func(c *Config) { c.Name = "api" })
		for i := range r.nodes {
			id := string(rune('a' + i))
			if receipt := r.revoke(i, id, rescind.AckAll); len(receipt.Acknowledged) != 2 || len(receipt.Missing) != 0 {
				t.Errorf("receipt %+v; want two acknowledgements", receipt)
			}
			r.refused(id)
		}
		r.stop(1)
		fixtures.Eventually(t, "one has left", func() bool {
			left := 0
			for _, m := range r.nodes[0].Status().Members {
				if m.State == MemberLeft {
					left++
				}
			}
			return left == 1
		})
		back := r.start(1)
		fixtures.Eventually(t, "back", func() bool { return back.Status().Ready })
		r.revoke(1, "again", rescind.AckAll)
		r.refused("again")
	})
}

// The first node of a cluster has no seeds and no peer to send to. It confirms revocations, no queue grows, and a node
// that joins later gets every record.
func TestLoneNode(t *testing.T) { inVirtualTime(t, testLoneNode) }

func testLoneNode(t *testing.T) {
	r := &rig{t: t, dir: t.TempDir(), nodes: make([]*Node, 2)}
	for i := range r.nodes {
		r.cfgs = append(r.cfgs, Config{
			Name: fmt.Sprint("n", i), DataDir: filepath.Join(r.dir, fmt.Sprint(i)), Logger: quiet,
			Gossip: &Gossip{Bind: "127.0.0.1:0"},
		})
	}
	first := r.start(0)
	fixtures.Eventually(t, "loaded", func() bool { return first.state.checkAccepting() == nil })
	if s := first.Staleness(); s.Known {
		t.Errorf("it claims %+v; a member that nobody has reached may have been away for long", s)
	}
	for id, ack := range map[string]rescind.Ack{"all": rescind.AckAll, "majority": rescind.AckMajority} {
		if receipt := r.revoke(0, id, ack); len(receipt.Acknowledged)+len(receipt.Missing) != 0 {
			t.Errorf("%s: %+v", id, receipt)
		}
	}
	ids := r.burst(0, 3000, "alone-")
	for _, c := range first.Status().Transports {
		if c.Dropped != 0 || c.Sent != 0 {
			t.Errorf("sent to nobody: %+v", c)
		}
	}
	second := r.start(1)
	fixtures.Eventually(t, "the second is ready", func() bool { return second.Status().Ready && second.Staleness().Known })
	for _, id := range append(ids, "all", "majority") {
		if second.Check(tokenOf(id)) != rescind.Revoked {
			t.Fatalf("it is ready and accepts %s", id)
		}
	}
}
