package database

import (
	"context"
	"encoding/base64"
	"iter"
	"log/slog"
	"maps"
	"sync"
	"time"

	"rescind"
	"rescind/internal/base/retry"
	"rescind/internal/network/seal"
	"rescind/internal/protocol/keys"
	local "rescind/internal/replica"
	"rescind/internal/storage/durable"
	"rescind/internal/storage/sqllog"
	"rescind/internal/testing/storetest"
)

// compactOften compacts the log about once a second, until stop is called. The replicas do that at most once a minute,
// and so would miss most faults. Each compaction starts from the log alone, and deletes the old rows at once.
func (f *fleet) compactOften() (stop func()) {
	const name = "rescind" // This is the default name of a cluster.
	key, err := base64.StdEncoding.DecodeString(f.Key)
	f.Must(err)
	sealer, err := seal.NewSealer(keys.Derive(keys.RingOf(key).Secrets[0], "database"), name)
	f.Must(err)
	cfg := sqllog.Config{
		DB: f.db, Cluster: name, KeyCheck: keys.Check(keys.OfDigests(key, name)), Keys: []durable.Sealer{sealer},
		Address: func() string { return "" }, Now: time.Now, Steady: local.SteadyClock,
		Logger: slog.New(slog.DiscardHandler),
	}
	ctx, cancel := context.WithCancel(f.T.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for retry.Pause(ctx, retry.Jitter(time.Second)) {
			log, all := sqllog.Open(cfg), loadedList{storetest.Set{}}
			if log.Load(ctx, 0, all.Join) == nil {
				_ = log.Compact(ctx, all, 0) // Faults make it fail. The run checks that some compactions succeed.
			}
			log.Close()
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// loadedList is the list of one compaction. Load adds every record, also those that are read during the compaction.
type loadedList struct{ storetest.Set }

func (l loadedList) Merge([]rescind.Record, bool)  { panic("only Follow calls Merge") }
func (l loadedList) All() iter.Seq[rescind.Record] { return maps.Values(maps.Clone(l.Set)) }
func (l loadedList) Len() int                      { return len(l.Set) }
func (l loadedList) Clock() (durable.Clock, bool)  { return durable.Clock{}, true }
