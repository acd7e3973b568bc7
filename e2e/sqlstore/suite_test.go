package sqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"rescind"
	"rescind/internal/network/seal"
	local "rescind/internal/replica"
	"rescind/internal/storage/durable"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/sqltest"
	"rescind/internal/testing/storetest"
)

// place is a cluster name of its own in a database.
type place struct {
	db      *sql.DB
	cluster string
	server  *sqltest.Server // Crash crashes this server too, unless it is nil.
	last    *sqllog.Log
}

func (p *place) Open(t storetest.T) storetest.Store {
	sealer, err := seal.NewSealer([32]byte(clusterKey), p.cluster)
	if err != nil {
		t.Fatal(err)
	}
	l := sqllog.Open(sqllog.Config{
		DB: p.db, Cluster: p.cluster, Keys: []durable.Sealer{sealer}, Address: func() string { return "" },
		Now:    func() time.Time { return storetest.Far.Time() }, // The stored clock then never holds expiry back.
		Steady: local.SteadyClock, Logger: slog.New(slog.DiscardHandler), EmptyWait: time.Nanosecond,
	})
	t.Cleanup(func() { l.Close() })
	p.last = l
	return store{l}
}

func (p *place) Crash(t storetest.T) {
	if p.server == nil {
		p.last.Close()
		return
	}
	p.server.Crash()
	p.last.Close()
	if err := p.server.Restart(); err != nil {
		t.Fatal(err)
	}
}

// store gives a log the methods of the other stores. It drops expired records by a compaction.
type store struct{ *sqllog.Log }

func (s store) Load(ctx context.Context, now rescind.Millis, yield func(rescind.Record)) ([]durable.Watermark, error) {
	return nil, s.Log.Load(ctx, now, yield)
}

func (s store) Drop(ctx context.Context, now rescind.Millis) error {
	all := list{storetest.Set{}}
	if err := s.Log.Load(ctx, 0, all.Join); err != nil {
		return err
	}
	return s.Compact(ctx, all, now)
}

type list struct{ storetest.Set }

func (list) Merge([]rescind.Record, bool)    {}
func (l list) All() iter.Seq[rescind.Record] { return maps.Values(l.Set) }
func (l list) Len() int                      { return len(l.Set) }
func (list) Clock() (durable.Clock, bool)    { return durable.Clock{}, false }

func TestSuite(t *testing.T) {
	t.Parallel()
	for _, kind := range []sqltest.Kind{sqltest.Postgres, sqltest.MariaDB} {
		t.Run(string(kind), func(t *testing.T) {
			t.Parallel()
			d := ownDatabase(t, kind)
			db := poolOf(t, d.URL())
			var clusters atomic.Int64
			storetest.Run(t, storetest.Backend{
				New: func(t storetest.T) storetest.Place {
					p := &place{db: db, cluster: fmt.Sprint("c", clusters.Add(1))}
					if named, ok := t.(*testing.T); ok && strings.Contains(named.Name(), "Crash") {
						p.server = d.Server
					}
					return p
				},
				BucketWidth: time.Millisecond, Atomic: true, Crashes: 2,
			})
		})
	}
}
