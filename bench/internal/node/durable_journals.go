package node

import (
	"cmp"
	"context"
	"encoding/binary"
	"os"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/cluster"
	"rescind/internal/network/embedded"
	"rescind/internal/protocol/recordfmt"
)

// journal keeps records. It is safe for concurrent use.
type journal struct {
	write func(i uint64) error // returns when the i-th record is durable
	syncs func() uint64        // the number of syncs so far; nil if that is unknown
}

type journalKind struct {
	key, name string // These name the journal in figures and in tables.
	open      func(context.Context, *fixture.Fixture) (journal, error)
}

var journalKinds = []journalKind{
	{"disk", "Rescind, own disk", openDisk},
	{"raw", "raw group commit", openRaw},
	{"pebble", "Pebble alone", openPebble},
	{"shared", "Rescind, shared log", openShared},
	{"jetstream", "JetStream always", openJetStream},
}

// journalRecord returns a record of the size of a revocation. Such records sort in random order, as digests do.
func journalRecord(i uint64) []byte {
	b := make([]byte, recordfmt.Size)
	binary.BigEndian.PutUint64(b, measure.Scramble(i))
	return b
}

func revoker(ctx context.Context, node *cluster.Node) func(uint64) error {
	return func(i uint64) error { return fixture.Revoke(ctx, node, strconv.FormatUint(i, 10)) }
}

func openDisk(ctx context.Context, f *fixture.Fixture) (journal, error) {
	node, err := f.OpenNode(ctx, nil)
	if err != nil {
		return journal{}, err
	}
	before := node.Status().Store.Syncs.Count()
	return journal{revoker(ctx, node), func() uint64 { return node.Status().Store.Syncs.Count() - before }}, nil
}

// appender returns a function that appends to a new file and syncs it.
func appender(f *fixture.Fixture) (commit func([]byte) error, err error) {
	file, err := os.CreateTemp(f.Dir, "log")
	if err != nil {
		return nil, err
	}
	f.DeferErr(file.Close)
	return func(b []byte) error {
		_, err := file.Write(b)
		return cmp.Or(err, file.Sync())
	}, nil
}

// batch is the records that share a sync.
type batch struct {
	records []byte
	err     error
	done    chan struct{} // closed when they are durable, or err is set
}

// openRaw is a minimal group commit: the first writer of a batch commits it once the disk is free, together with what
// other writers have added by then.
func openRaw(_ context.Context, f *fixture.Fixture) (journal, error) {
	commit, err := appender(f)
	var syncs atomic.Uint64
	var disk, mu sync.Mutex // mu guards open
	open := &batch{done: make(chan struct{})}
	return journal{syncs: syncs.Load, write: func(i uint64) error {
		mu.Lock()
		b, first := open, len(open.records) == 0
		b.records = append(b.records, journalRecord(i)...)
		mu.Unlock()
		if first {
			disk.Lock()
			defer disk.Unlock()
			runtime.Gosched() // lets the writers of the last batch join this one
			mu.Lock()
			open = &batch{done: make(chan struct{})}
			mu.Unlock()
			b.err = commit(b.records)
			syncs.Add(1)
			close(b.done)
		}
		<-b.done
		return b.err
	}}, err
}

// errorsOnly keeps Pebble's notices out of the progress bar.
type errorsOnly struct{ pebble.Logger }

func (errorsOnly) Infof(string, ...any) {}

func openPebble(_ context.Context, f *fixture.Fixture) (journal, error) {
	db, err := pebble.Open(f.Dir, &pebble.Options{Logger: errorsOnly{pebble.DefaultLogger}})
	if err != nil {
		return journal{}, err
	}
	f.DeferErr(db.Close)
	return journal{write: func(i uint64) error { return db.Set(journalRecord(i), nil, pebble.Sync) }}, nil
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
		return journal{}, err
	}
	node, err := f.OpenNode(ctx, func(cfg *cluster.Config) {
		cfg.DataDir, cfg.JoinTimeout = "", time.Millisecond
		cfg.NATS, cfg.SharedLog = &cluster.NATS{URL: url}, &cluster.SharedLog{}
	})
	return journal{write: revoker(ctx, node)}, err
}

func openJetStream(ctx context.Context, f *fixture.Fixture) (journal, error) {
	url, err := startJetStream(f)
	if err != nil {
		return journal{}, err
	}
	conn, err := nats.Connect(url, nats.Timeout(time.Minute))
	if err != nil {
		return journal{}, err
	}
	f.Defer(conn.Close)
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(time.Minute))
	if err != nil {
		return journal{}, err
	}
	_, err = js.CreateStream(ctx, jetstream.StreamConfig{Name: "log"})
	return journal{write: func(i uint64) error {
		_, err := js.Publish(ctx, "log", journalRecord(i))
		return err
	}}, err
}
