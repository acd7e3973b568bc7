package cluster

import (
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/network/delivery"
	"rescind/internal/testing/fixtures"
)

const (
	lastHolderWarning = "the list is lost"
	emptyStartWarning = "started an empty revocation list"
)

// warningLog collects the warnings and errors of several nodes. It drops failed joins, because a test may stop a seed
// while another node is still joining it.
type warningLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (w *warningLog) Write(p []byte) (int, error) {
	if strings.Contains(string(p), "could not join a seed") {
		return len(p), nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.text.Write(p)
}

// take returns what was logged since the last call.
func (w *warningLog) take() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	defer w.text.Reset()
	return w.text.String()
}

func (w *warningLog) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelWarn}))
}

func (w *warningLog) want(t *testing.T, parts ...string) {
	t.Helper()
	got := w.take()
	if len(parts) == 0 && got != "" {
		t.Errorf("unexpected warnings:\n%s", got)
	}
	for _, part := range parts {
		if !strings.Contains(got, part) {
			t.Errorf("the warnings lack %q:\n%s", part, got)
		}
	}
}

// newLoggedReplicas starts n replicas that have the given setting and one log.
func newLoggedReplicas(t *testing.T, n int, gossip, nats bool, memory Memory) (*rig, *warningLog) {
	log := new(warningLog)
	r := newRigWith(t, n, gossip, nats, func(c *Config) { c.DataDir, c.Memory, c.Logger = "", &memory, log.logger() })
	r.awaitHolders()
	return r, log
}

// awaitHolders waits until the running nodes know each other as holders of one list.
func (r *rig) awaitHolders() {
	r.t.Helper()
	r.awaitOneList()
	fixtures.Eventually(r.t, "all know the holders", func() bool {
		running, known := 0, 0
		for _, n := range r.nodes {
			if n == nil {
				continue
			}
			running++
			for _, m := range n.state.members() {
				if isHolder(m) {
					known++
				}
			}
		}
		return known == running*(running-1)
	})
}

func (r *rig) stopTogether(nodes ...int) {
	var stopping sync.WaitGroup
	for _, i := range nodes {
		stopping.Go(func() { r.stop(i) })
	}
	stopping.Wait()
}

func TestReplicasThatStopTogetherWarn(t *testing.T) {
	t.Parallel()
	eachMode(t, func(t *testing.T, gossip, nats bool) {
		r, log := newLoggedReplicas(t, 3, gossip, nats, Memory{})
		r.revoke(0, "a", rescind.AckDefault)
		r.stopTogether(0, 1, 2)
		log.want(t, lastHolderWarning, "lost: all users must log in again", "suspensions", "database", "health check")
	})
}

func TestOnlyTheLastHolderWarns(t *testing.T) {
	t.Parallel()
	eachMode(t, func(t *testing.T, gossip, nats bool) {
		r, log := newLoggedReplicas(t, 3, gossip, nats, Memory{EmptyUntil: time.Now().Add(time.Hour)})
		log.want(t, emptyStartWarning, "logouts are undone")
		for i := range r.nodes {
			r.revoke(i, "a", rescind.AckDefault)
			r.stop(i)
			r.start(i)
			r.awaitHolders()
		}
		r.stopTogether(0, 1)
		log.want(t)

		r.stop(2)
		log.want(t, lastHolderWarning, "logged-out tokens will pass again")
		r.start(0)
		r.awaitOneList()
		log.want(t, emptyStartWarning)
	})
}

func TestAKilledPeerIsNoHolder(t *testing.T) {
	t.Parallel()
	eachMode(t, func(t *testing.T, gossip, nats bool) {
		r, log := newLoggedReplicas(t, 2, gossip, nats, Memory{})
		r.kill(0)
		log.take()
		r.stop(1)
		log.want(t, lastHolderWarning)
	})
}

// broadcastsOnly loses every message to a single peer, so no peer gets a snapshot.
type broadcastsOnly struct{ delivery.Transport }

func (broadcastsOnly) Send(delivery.Node, []byte) bool { return true }

// muted loses every outgoing message.
type muted struct{ broadcastsOnly }

func (muted) Broadcast([]byte) {}

func TestAHolderThatLacksLogoutsCausesAWarning(t *testing.T) {
	inVirtualTime(t, testAHolderThatLacksLogoutsCausesAWarning)
}

func testAHolderThatLacksLogoutsCausesAWarning(t *testing.T) {
	warnings := stopWithAnUnsentLogout(t)
	if !strings.Contains(warnings, "logouts that the remaining replicas lack") {
		t.Errorf("the warnings are:\n%s", warnings)
	}
}

// stopWithAnUnsentLogout stops one of two replicas while it alone holds a logout, and returns the warnings.
func stopWithAnUnsentLogout(t *testing.T) string {
	r, log := newLoggedReplicas(t, 2, false, true, Memory{})
	defer r.stop(1)
	holder := r.nodes[0]
	if err := holder.loop.do(t.Context(), func(*gossip.Core) error {
		holder.network.transports[0] = muted{broadcastsOnly{holder.network.nats}}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	r.revoke(0, "a", rescind.AckLocal)
	r.stop(0)
	return log.take()
}

func TestAStartingPeerIsNoHolder(t *testing.T) { inVirtualTime(t, testAStartingPeerIsNoHolder) }

func testAStartingPeerIsNoHolder(t *testing.T) {
	r, log := newLoggedReplicas(t, 1, false, true, Memory{})
	holder := r.nodes[0]
	if err := holder.loop.do(t.Context(), func(*gossip.Core) error {
		holder.network.transports[0] = broadcastsOnly{holder.network.nats}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	var peerLog warningLog
	peer, err := testStart(Config{Name: "peer", Memory: &Memory{}, NATS: r.cfgs[0].NATS, Logger: peerLog.logger()})
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	fixtures.Eventually(t, "the peer is alive", func() bool { return liveMembers(holder) == 1 })
	r.stop(0)
	log.want(t, lastHolderWarning)

	peer.Close()
	if strings.Contains(peerLog.take(), lastHolderWarning) {
		t.Error("a replica without a list warns that the list is lost")
	}
}

func TestAStoreKeepsTheList(t *testing.T) { inVirtualTime(t, testAStoreKeepsTheList) }

func testAStoreKeepsTheList(t *testing.T) {
	r, log := newLoggedReplicas(t, 1, true, false, Memory{})
	stored := r.cfgs[0]
	stored.Name, stored.Memory, stored.DataDir = "stored", nil, t.TempDir()
	r.cfgs, r.nodes = append(r.cfgs, stored), append(r.nodes, nil)
	r.revoke(0, "a", rescind.AckDefault)
	<-r.start(1).Ready() // Its heartbeats do not say so yet.
	r.stop(0)
	r.stop(1)
	log.want(t)
}

func TestALoneReplicaNamesACureThatNeedsNoPeers(t *testing.T) {
	inVirtualTime(t, testALoneReplicaNamesACureThatNeedsNoPeers)
}

func testALoneReplicaNamesACureThatNeedsNoPeers(t *testing.T) {
	r, log := newLoggedReplicas(t, 1, false, false, Memory{EmptyUntil: time.Now().Add(-time.Minute)})
	log.want(t, "store.empty-until had passed")
	r.stop(0)
	log.want(t, "lost: all users must log in again", "RESCIND_DATA_DIR", "rescind/guard/auto")
}

func TestAPeerThatHasNeverMetTheReplicaLacksItsLogouts(t *testing.T) {
	const self, peer = 1, 2
	b := &gossip.Heartbeat{ListStart: gossip.Always, Vector: []gossip.VectorEntry{{Origin: peer}}}
	for written, want := range []succession{fullSuccessor, partialSuccessor} {
		held := []gossip.StreamProgress{{Origin: self, At: gossip.Position{Epoch: 1, Seq: uint64(written)}}}
		if got := successionOf(b, held, self); got != want {
			t.Errorf("after %d logouts, the succession is %d, want %d", written, got, want)
		}
	}
}
