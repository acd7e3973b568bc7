package sharedlog

import (
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"rescind/internal/storage/durable"
	"rescind/internal/testing/storetest"
)

// place is a stream of its own on a server that is killed.
type place struct {
	process *process
	stream  string
	last    *Log
}

func (p *place) Open(t storetest.T) storetest.Store {
	t.Helper()
	cfg := config(p.process.url())
	cfg.Stream, cfg.Cluster = p.stream, p.stream
	p.last = openLog(t, cfg)
	return p.last
}

// Crash kills the server amid whatever it does, ends the node, and starts the
// server again.
func (p *place) Crash(t storetest.T) {
	t.Helper()
	p.process.kill()
	p.last.Close()
	p.process.start(t)
}

// Calls that begin while Close waits for the others must not make it panic.
func TestCloseAmidCalls(t *testing.T) {
	for range 200 {
		l, err := Open(config("nats://127.0.0.1:1"))
		if err != nil {
			t.Fatal(err)
		}
		var calling sync.WaitGroup
		for range 4 {
			calling.Go(func() {
				for range 200 {
					if err := l.Commit(t.Context(), durable.Batch{}); err != nil && !errors.Is(err, durable.ErrClosed) {
						t.Error(err)
					}
				}
			})
		}
		runtime.Gosched()
		l.Close()
		calling.Wait()
	}
}

func TestSuite(t *testing.T) {
	t.Parallel()
	shared := newProcess(t, storeDir(t))
	var streams atomic.Int64
	storetest.Run(t, storetest.Backend{
		New: func(t storetest.T) storetest.Place {
			return &place{process: shared, stream: fmt.Sprint("s", streams.Add(1))}
		},
		BucketWidth: BucketWidth,
		Crashes:     5,
	})
}
