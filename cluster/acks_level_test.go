package cluster

import (
	"context"
	"errors"
	"testing"
	"time"

	"rescind"
	"rescind/internal/testing/fixtures"
)

// A node leaves gracefully, and restarts where no member can reach it. It confirms no revocation and reports why, or
// refuses with RefuseIsolated. Once a member has echoed it, it works normally.
func TestBackOutOfReach(t *testing.T) { inVirtualTime(t, testBackOutOfReach) }

func testBackOutOfReach(t *testing.T) {
	for _, refuse := range []bool{false, true} {
		r := newRigWith(t, 2, true, false, func(c *Config) { c.RefuseIsolated = refuse })
		r.revoke(0, "before", rescind.AckAll)
		r.revoke(1, "before too", rescind.AckAll)
		fixtures.Eventually(t, "the watermark of the other is stored", func() bool {
			return r.nodes[1].state.latest().durable == 1
		})
		r.stop(1)
		cfg := r.cfgs[1]
		cfg.Gossip = &Gossip{Bind: "127.0.0.1:0", Join: []string{"127.0.0.1:1"}}
		n, err := testStart(cfg)
		if err != nil {
			t.Fatal(err)
		}
		fixtures.Eventually(t, "loaded", func() bool { return n.state.latest() != nil })
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		receipt, err := n.Revoke(ctx, rescind.Revocation{
			Scope: rescind.ScopeJTI, Issuer: iss, ID: "x",
		}, rescind.AckLocal)
		cancel()
		switch {
		case refuse && !errors.Is(err, rescind.ErrIsolated):
			t.Errorf("with RefuseIsolated: %v", err)
		case !refuse && (!errors.Is(err, rescind.ErrUnconfirmed) || receipt.Reason == ""):
			t.Errorf("%v, because %q; want an unconfirmed revocation and why", err, receipt.Reason)
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
		r.start(1)
		fixtures.Eventually(t, "ready", r.nodes[1].life.isReady)
		r.revoke(1, "back", rescind.AckLocal)
		r.refused("back")
	}
}
