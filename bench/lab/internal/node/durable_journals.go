package node

import (
	"context"
	"strconv"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/cluster"
	"rescind/internal/network/embedded"
)

// journal returns when the i-th record is durable. It is safe for concurrent use.
type journal func(i uint64) error

type journalKind struct {
	key, name string // These name the journal in figures and in tables.
	open      func(context.Context, *fixture.Fixture) (journal, error)
}

var journalKinds = []journalKind{
	{"disk", "Rescind, own disk", openDisk},
	{"shared", "Rescind, shared log", openShared},
}

func revoker(ctx context.Context, node *cluster.Node) journal {
	return func(i uint64) error { return fixture.Revoke(ctx, node, strconv.FormatUint(i, 10)) }
}

func openDisk(ctx context.Context, f *fixture.Fixture) (journal, error) {
	node, err := f.OpenNode(ctx, nil)
	return revoker(ctx, node), err
}

// startJetStream starts a server with sync_interval: always.
func startJetStream(f *fixture.Fixture) (url string, err error) {
	s, err := embedded.Start(embedded.Config{Listen: "127.0.0.1:0", StoreDir: f.Dir, Logger: fixture.Quiet})
	if err != nil {
		return "", err
	}
	f.Defer(s.Shutdown)
	return s.ClientURL(), nil
}

func openShared(ctx context.Context, f *fixture.Fixture) (journal, error) {
	url, err := startJetStream(f)
	if err != nil {
		return nil, err
	}
	node, err := f.OpenNode(ctx, func(cfg *cluster.Config) {
		cfg.DataDir, cfg.JoinTimeout = "", time.Millisecond
		cfg.NATS, cfg.SharedLog = &cluster.NATS{URL: url}, &cluster.SharedLog{}
	})
	return revoker(ctx, node), err
}
