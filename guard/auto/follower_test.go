package auto

import (
	"context"
	"log/slog"
	"testing"

	"rescind/internal/testing/fixtures"
)

// A member that stops without a goodbye stays listed until it is forgotten. A parent that restarts meanwhile has no
// staleness bound, which a new follower needs.
func TestAFollowerSaysWhyItsParentKeepsItWaiting(t *testing.T) {
	t.Parallel()
	seed, addr := freeAddr(), freeAddr()
	member := func(name, bind string) []string {
		return []string{
			withKey, "RESCIND_NODE_NAME=" + name, "RESCIND_DATA_DIR=" + t.TempDir(), "RESCIND_GOSSIP_BIND=" + bind,
			"RESCIND_GOSSIP_JOIN=" + seed, "RESCIND_CLUSTER_JOIN_TIMEOUT=100ms",
			"RESCIND_CHECKS_ON_STALE=serve", // The cluster is open.
		}
	}
	ofParent, ofPeer := append(member("parent", seed), "RESCIND_FOLLOW_LISTEN="+addr), member("peer", "127.0.0.1:0")
	parent, peer := start(t, ofParent...), start(t, ofPeer...)
	gone := start(t, append(member("gone", "127.0.0.1:0"), "RESCIND_REVOCATIONS_ACK=all")...)
	gone.logOut(t) // The parent stores this member together with its record.
	parent.stop(t)
	peer.stop(t)
	gone.stop(t) // No member receives the goodbye.
	start(t, ofParent...)
	start(t, ofPeer...)

	r := new(running)
	cfg := app
	cfg.Logger = slog.New(slog.NewTextHandler(r, nil))
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	opened := make(chan error, 1)
	go func() { opened <- openWith(ctx, cfg, withKey, "RESCIND_CLUSTER_FOLLOW="+addr) }()
	fixtures.Eventually(t, "the follower names the cause", func() bool { return r.hasLogged("a member that is gone") })
	giveUp()
	expectError(t, <-opened, "waiting until parent states a staleness bound")
}
