package sharedlog

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go/jetstream"

	"rescind"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/storetest"
)

// TestConsumersAreDeleted turns the inactive threshold off, so that only the node can remove its consumers.
func TestConsumersAreDeleted(t *testing.T) {
	t.Parallel()
	s := inProcess(t, func(*server.Options) {})
	l, _ := loaded(t, config(s.ClientURL()))
	l.stream.Load().inactiveThreshold = time.Hour
	holds := func(n int) func() bool { return func() bool { return consumersOn(t, s) == n } }
	storetest.Load(t, l)
	fixtures.Eventually(t, "no consumer after Load", holds(0))

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { l.Follow(ctx, func(rescind.Record) {}, func(func(rescind.Record) bool) {}, func() {}) })
	fixtures.Eventually(t, "one consumer while following", holds(1))
	stream, err := admin(t, s.ClientURL()).Stream(t.Context(), "rescind-log-test")
	if err != nil {
		t.Fatal(err)
	}
	storetest.Commit(t, l, batch(1))
	if err := stream.Purge(t.Context()); err != nil {
		t.Fatal(err)
	}
	fixtures.Eventually(t, "recovery, which replaces the consumer", func() bool {
		return l.Stats().Losses > 0 && troubled(l) == nil
	})
	fixtures.Eventually(t, "one consumer after the recovery", holds(1))
	stop()
	running.Wait()
	fixtures.Eventually(t, "no consumer after Follow", holds(0))
}

func consumersOn(t *testing.T, s *server.Server) int {
	t.Helper()
	info, err := s.Jsz(nil)
	if err != nil {
		t.Fatal(err)
	}
	return info.Consumers
}

// TestAbandonedConsumerExpires stands for a node that is killed or may not delete. It also checks that the node keeps
// to a stream's own, shorter inactive threshold.
func TestAbandonedConsumerExpires(t *testing.T) {
	t.Parallel()
	s := inProcess(t, func(*server.Options) {})
	first, _ := loaded(t, config(s.ClientURL()))
	shorten := func(c *jetstream.StreamConfig) bool {
		c.ConsumerLimits.InactiveThreshold = time.Second
		return true
	}
	if err := patiently(func() error { return first.reconfigure(t.Context(), first.stream.Load(), shorten) }); err != nil {
		t.Fatal(err)
	}
	second, _ := loaded(t, config(s.ClientURL()))
	if err := patiently(func() error {
		_, err := second.createConsumer(t.Context(), second.stream.Load(), 1)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	fixtures.Eventually(t, "no consumer", func() bool { return consumersOn(t, s) == 0 })
}

// TestLostDeliveryIsNotSkipped lets another client take a message from the node's consumer.
func TestLostDeliveryIsNotSkipped(t *testing.T) {
	t.Parallel()
	s := inProcess(t, func(*server.Options) {})
	l, _ := loaded(t, config(s.ClientURL()))
	storetest.Commit(t, l, batch(1))
	storetest.Commit(t, l, batch(2))
	l.stream.Load().inactiveThreshold = time.Hour
	var c *consumer
	err := patiently(func() (err error) {
		c, err = l.consume(t.Context(), l.stream.Load())
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.stop()
	same, err := admin(t, s.ClientURL()).Consumer(t.Context(), "rescind-log-test", c.name)
	if err == nil {
		_, err = same.Next()
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := c.next(); err == nil || !strings.Contains(err.Error(), "delivery 2 instead of 1") {
		t.Errorf("the next message came with the error %v", err)
	}
}

func TestReadTrouble(t *testing.T) {
	var logged bytes.Buffer
	var now time.Duration
	l := &Log{cfg: Config{Steady: func() time.Duration { return now }}, log: slog.New(slog.NewTextHandler(&logged, nil))}
	l.readFailed(jetstream.ErrNoHeartbeat)
	if err := l.ReadTrouble(); err != nil {
		t.Errorf("one failure is reported: %v", err)
	}
	now += patience
	l.readFailed(jetstream.ErrNoHeartbeat)
	l.readFailed(ErrQuota)
	if !errors.Is(l.ReadTrouble(), ErrQuota) || strings.Count(logged.String(), "level=WARN") != 1 {
		t.Errorf("lasting failures are reported as %v, and logged as %q", l.ReadTrouble(), &logged)
	}
	l.readSucceeded()
	if err := l.ReadTrouble(); err != nil {
		t.Errorf("after a message: %v", err)
	}
}
