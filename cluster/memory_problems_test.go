package cluster

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"rescind"
	"rescind/internal/testing/fixtures"
)

func TestAProvisionalListSaysSo(t *testing.T) { inVirtualTime(t, testAProvisionalListSaysSo) }

func testAProvisionalListSaysSo(t *testing.T) {
	seed := freeAddr(t)
	n := openReplica(t, Config{Gossip: &Gossip{Bind: "127.0.0.1:0", Join: []string{seed}}})
	older := rescind.Token{Issuer: iss, ID: "older", IssuedAt: 1000}
	wantVerdict(t, n, older, rescind.Unknown)
	wantVerdict(t, n, tokenOf("new login"), rescind.Valid)
	if n.Check(rescind.Token{}) == rescind.Unknown {
		t.Error("the replica looks unready, so DNS may never list it")
	}
	receipt, err := revokeImpatiently(t, n, "logged out", rescind.AckDefault)
	if !errors.Is(err, rescind.ErrUnconfirmed) || !strings.Contains(receipt.Reason, "provisional") {
		t.Errorf("a logout: %v, %q; want ErrUnconfirmed with the reason", err, receipt.Reason)
	}
	wantVerdict(t, n, tokenOf("logged out"), rescind.Revoked)

	var log bytes.Buffer
	problems, count := replicaProblems{log: slog.New(slog.NewTextHandler(&log, nil))}, n.state.latest().count
	for second := time.Duration(1); second <= 90; second++ {
		if reasons := problems.withList(second*time.Second, count); Has(reasons, ReasonProvisional) != (second > 60) {
			t.Fatalf("in second %d, the reasons are %v", second, reasons)
		}
	}
	for _, want := range []string{"level=ERROR", seed, "RESCIND_GOSSIP_JOIN", "\n"} {
		if strings.Count(log.String(), want) != 1 {
			t.Errorf("the log should have %q once:\n%s", want, &log)
		}
	}

	if !n.Status().Provisional {
		t.Error("the status omits that the list is provisional")
	}
	startReplica(t, Config{Gossip: &Gossip{Bind: seed}})
	fixtures.Eventually(t, "the seed leads to a replica", func() bool {
		return !n.Status().Provisional && n.Check(older) == rescind.Predated
	})
}

func TestAnotherKeyBlocksOnlyTheStartingReplica(t *testing.T) {
	t.Parallel()
	eachMode(t, func(t *testing.T, gossip, nats bool) {
		r := newRigWith(t, 1, gossip, nats, func(c *Config) {
			inMemory(c)
			c.Key = bytes.Repeat([]byte("right key"), 4)[:32]
		})
		cfg := Config{Name: "wrong key", Key: bytes.Repeat([]byte("wrong key"), 4)[:32], NATS: r.cfgs[0].NATS}
		if gossip {
			cfg.Gossip = &Gossip{Bind: "127.0.0.1:0", Join: []string{r.nodes[0].GossipAddr()}}
		}
		n := startReplica(t, cfg)
		fixtures.Eventually(t, "the count knows of the other key", func() bool {
			return Has(n.Status().Reasons, ReasonForeignKey)
		})
		r.revoke(0, "a logout at the holder", rescind.AckDefault)
	})
}

func TestAStartThatIsBlockedOnNATSFails(t *testing.T) {
	var log bytes.Buffer
	problems := replicaProblems{log: slog.New(slog.NewTextHandler(&log, nil))}
	for second := time.Duration(1); second <= 61; second++ {
		err := problems.withoutList(second*time.Second, Reason{ReasonForeignKey, "another key"}, true)
		if (err != nil) != (second == 61) || err != nil && !strings.Contains(err.Error(), "RESCIND_CLUSTER_NAME") {
			t.Fatalf("in second %d: %v", second, err)
		}
	}
	if n := strings.Count(log.String(), "RESCIND_CLUSTER_KEY"); n != 6 {
		t.Errorf("the log names the cure %d times in a minute, want every ten seconds", n)
	}
}
