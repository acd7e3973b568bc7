package nats_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go/jetstream"

	"rescind"
	"rescind/cluster"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/natstest"
)

// tier is a provider's tier: it has little storage, and every stream must have a size.
var tier = jwt.JetStreamLimits{
	DiskStorage: 32 << 20, DiskMaxStreamBytes: 8 << 20, MaxBytesRequired: true, Streams: 5, Consumer: 2,
}

func withDisk(c *cluster.Config) {
	c.SharedLog = nil
	c.Bootstrap = true
	c.ServeStale = true // The cluster is open.
}

func inHub(c *cluster.Config) { c.SharedLog.Domain = "hub" }

// TestLimitsAndTopologies runs the transport, the shared log and the one-time buckets against real servers. Either all
// of them work, or the node reports a reason that names the limit.
func TestLimitsAndTopologies(t *testing.T) {
	const unusableStore, strict = cluster.ReasonStoreUnfit, cluster.ReasonStrictUnusable
	for _, row := range []struct {
		name     string
		site     site
		replicas int
		change   func(*cluster.Config)
		long     bool

		reason cluster.ReasonKind // empty: everything works
		names  string
	}{
		{name: "no limits", site: configured(withJetStream)},
		{name: "max_streams 0", site: account("jetstream { max_streams: 0 }")},
		{name: "just enough streams and consumers", site: account("jetstream { max_streams: 5, max_consumers: 2 }")},
		{name: "max_bytes_required", site: account("jetstream { max_bytes_required: true }")},
		{name: "little storage", site: account("jetstream { max_bytes_required: true, max_file: 9MB }")},
		{name: "max_request_batch 1", site: serverLimits("max_request_batch: 1")},
		{name: "max_request_batch 100", site: serverLimits("max_request_batch: 100")},
		{name: "duplicate_window", site: serverLimits(`duplicate_window: "10s"`)},
		{name: "max_ack_pending", site: serverLimits("max_ack_pending: 1")},
		{name: "max_payload", site: configured(withJetStream + "max_payload: 16KB")},
		{name: "just enough connections", site: configured(withJetStream + "max_connections: 6")},
		{name: "just enough in the account", site: account("jetstream: enabled, limits { max_connections: 6 }")},
		{name: "no right to delete consumers", site: denying(`publish: {deny: "$JS.API.CONSUMER.DELETE.>"}`)},
		{name: "no right to see limits", site: denying(`publish: {deny: "$JS.API.INFO"}`)},
		{name: "leaf node", site: leaf(""), change: inHub},
		{name: "leaf node with its own domain", site: leaf("jetstream { store_dir: DIR, domain: leaf }"), change: inHub},
		{name: "tier R1", site: hosted(1, jwt.JetStreamTieredLimits{"R1": tier})},
		{name: "three servers", site: trio, replicas: 3, long: true},
		{name: "tiers R1 and R3", site: hosted(3, jwt.JetStreamTieredLimits{"R1": tier, "R3": tier}),
			replicas: 3, long: true},
		{name: "only tier R3", site: hosted(3, jwt.JetStreamTieredLimits{"R3": tier}), replicas: 3, long: true},

		{name: "log: max_file", site: account("jetstream { max_file: 1MB }"), reason: unusableStore, names: "max_file"},
		{name: "log: stream size", site: account("jetstream { disk_max_stream_bytes: 1MB }"),
			reason: unusableStore, names: "disk_max_stream_bytes"},
		{name: "log: no tier", site: hosted(1, jwt.JetStreamTieredLimits{"R3": tier}),
			reason: unusableStore, names: "store.replicas"},
		{name: "log: no domain", site: leaf(""), reason: unusableStore, names: "store.domain"},
		{name: "log: old server", site: old, reason: unusableStore, names: "too old"},
		{name: "log: max_subscriptions", site: configured(withJetStream + "max_subscriptions: 1"),
			reason: unusableStore, names: "max_subscriptions"},
		{name: "log: no right to pull", site: denying(`publish: {deny: "$JS.API.CONSUMER.MSG.NEXT.>"}`),
			reason: unusableStore, names: "CONSUMER.MSG.NEXT"},

		{name: "transport: max_connections", site: configured(withJetStream + "max_connections: 1"),
			reason: cluster.ReasonNoTransport, names: "max_connections"},
		{name: "buckets: max_streams", site: account("jetstream { max_streams: 4 }"), reason: strict, names: "max_streams"},
		{name: "buckets: max_file", site: account("jetstream { max_bytes_required: true, max_file: 8MB }"),
			reason: strict, names: "max_file"},
		{name: "buckets: max_connections", site: configured(withJetStream + "max_connections: 1"), change: withDisk,
			reason: strict, names: "max_connections"},
		{name: "buckets: no right to write", site: denying(`publish: {deny: "$KV.>"}`), reason: strict, names: "$KV."},
		{name: "buckets: no inbox", site: denying(`subscribe: {deny: "_INBOX.>"}`), change: withDisk,
			reason: strict, names: "_INBOX"},
		{name: "buckets: no tier", site: hosted(1, jwt.JetStreamTieredLimits{"R3": tier}), change: withDisk,
			reason: strict, names: "one-time.replicas"},
		{name: "buckets: too few servers", site: configured(withJetStream), replicas: 3, change: withDisk,
			reason: strict, names: "one-time.replicas"},
		{name: "buckets: no domain", site: leaf(""), change: withDisk, reason: strict, names: "store.domain"},
		{name: "buckets: old server", site: old, change: withDisk, reason: strict, names: "too old"},
	} {
		t.Run(row.name, func(t *testing.T) {
			if row.long && !*long {
				t.Skip("needs -nats.long")
			}
			t.Parallel()
			cfg := nodeConfig(row.site(t), row.replicas)
			if row.change != nil {
				row.change(&cfg)
			}
			if row.reason == "" {
				works(t, cfg)
				return
			}
			n := start(t, cfg, "a")
			awaitReason(t, n, row.reason, row.names)
			if row.reason == strict {
				refusesStrictUses(t, n)
			}
		})
	}
}

// works runs two nodes through a revocation, a strict use, and the replacement of one node.
func works(t *testing.T, cfg cluster.Config) {
	a, b := start(t, cfg, "a"), start(t, cfg, "b")
	awaitHealthy(t, a, b)
	revoke(t, a, "revoked")
	for i := range 16 { // enough to reach most buckets
		link := token(fmt.Sprint("link", i))
		first := natstest.DecideAlone(strictUse(t, a, link))
		_, second := natstest.Decide(strictUse(t, b, link))
		if first != nil || !errors.Is(second, rescind.ErrConsumed) {
			t.Fatalf("the first use returned %v, and the second %v", first, second)
		}
	}
	b.Close()
	b = start(t, cfg, "c")
	awaitHealthy(t, b, a)
	if verdict := b.Check(token("revoked")); verdict != rescind.Revoked {
		t.Errorf("the new node answers %v", verdict)
	}
	fixtures.Eventually(t, "messages over the transport", func() bool { return b.Status().Transports[0].Received > 0 })
}

func strictUse(t *testing.T, n *cluster.Node, link rescind.Token) func() error {
	return func() error { return n.Consume(t.Context(), link, rescind.Strict) }
}

func awaitReason(t *testing.T, n *cluster.Node, kind cluster.ReasonKind, names string) {
	t.Helper()
	fixtures.Eventually(t, fmt.Sprintf("a reason %s that names %s", kind, names), func() bool {
		return slices.ContainsFunc(n.Status().Reasons, func(r cluster.Reason) bool {
			return r.Kind == kind && strings.Contains(r.Text, names)
		})
	})
}

// refusesStrictUses checks that a node without usable buckets stays ready, and says that it has not consumed a token.
func refusesStrictUses(t *testing.T, n *cluster.Node) {
	t.Helper()
	if !n.Status().Ready {
		t.Error("the node is not ready")
	}
	for i := range 200 { // some buckets may work
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		err := n.Consume(ctx, token(fmt.Sprint("refused", i)), rescind.Strict)
		cancel()
		if err != nil {
			if !errors.Is(err, rescind.ErrNotConsumed) || !errors.Is(err, rescind.ErrUndecided) {
				t.Errorf("a strict use returned %v", err)
			}
			return
		}
	}
	t.Error("every strict use succeeded")
}

// editStream changes the configuration of a stream, as an operator would.
func editStream(t *testing.T, js jetstream.JetStream, name string, change func(*jetstream.StreamConfig)) {
	t.Helper()
	config := must(js.Stream(t.Context(), name)).CachedInfo().Config
	change(&config)
	if _, err := js.UpdateStream(t.Context(), config); err != nil {
		t.Fatal(err)
	}
}

func TestFullBucket(t *testing.T) {
	t.Parallel()
	nats := configured(withJetStream)(t)
	cfg := nodeConfig(nats, 1)
	cfg.OneTime.Buckets = 1
	withDisk(&cfg)
	n := start(t, cfg, "a")
	<-n.Ready()
	if err := natstest.DecideAlone(strictUse(t, n, token("first"))); err != nil {
		t.Fatal(err)
	}
	const bucket = "KV_rescind-onetime-test-0"
	js := must(jetstream.New(connect(t, nats.URL)))
	editStream(t, js, bucket, func(c *jetstream.StreamConfig) { c.MaxBytes = 4 << 10 })
	refusesStrictUses(t, n)
	fixtures.Eventually(t, "a reason that names max_bytes", func() bool {
		_ = n.Consume(t.Context(), token(time.Now().String()), rescind.Strict) // takes the space of expired probes
		return strings.Contains(fmt.Sprint(n.Status().Reasons), "max_bytes")
	})

	editStream(t, js, bucket, func(c *jetstream.StreamConfig) { c.MaxBytes = -1 })
	fixtures.Eventually(t, "the end of the reason", func() bool {
		return !cluster.Has(n.Status().Reasons, cluster.ReasonStrictUnusable)
	})
	if err := natstest.DecideAlone(strictUse(t, n, token("refused199"))); err != nil {
		t.Error(err)
	}
}

// TestReaderWithoutConsumer checks that a running node reports that it cannot read, and still stores revocations.
func TestReaderWithoutConsumer(t *testing.T) {
	t.Parallel()
	nats := account("jetstream { max_consumers: 1 }")(t)
	n := start(t, nodeConfig(nats, 1), "a")
	awaitHealthy(t, n)
	stream := must(must(jetstream.New(connect(t, nats.URL))).Stream(t.Context(), "rescind-log-test"))
	fixtures.Eventually(t, "another client takes the only consumer", func() bool {
		for name := range stream.ConsumerNames(t.Context()).Name() {
			_ = stream.DeleteConsumer(t.Context(), name) // if this fails, so does the next request
		}
		_, err := stream.CreateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "other"})
		return err == nil
	})
	awaitReason(t, n, cluster.ReasonStoreUnread, "max_consumers")
	revoke(t, n, "meanwhile")

	if err := stream.DeleteConsumer(t.Context(), "other"); err != nil {
		t.Fatal(err)
	}
	awaitHealthy(t, n)
}
