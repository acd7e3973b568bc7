package sharedlog

import (
	"errors"
	"runtime"
	"sync"
	"testing"

	"rescind/internal/storage/durable"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/storetest"
)

// place is a stream on a server of its own, which is killed.
type place struct {
	process *process
	last    *Log
}

func (p *place) Open(t storetest.T) storetest.Store {
	t.Helper()
	p.last = openLog(t, config(p.process.url()))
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
	storetest.Run(t, storetest.Backend{
		New: func(test storetest.T) storetest.Place {
			return &place{process: newProcess(test, storeDir(t))}
		},
		BucketWidth: BucketWidth,
		Crashes:     fixtures.Sample(2, 5),
		Independent: true,
	})
}
