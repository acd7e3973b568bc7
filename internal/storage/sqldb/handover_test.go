package sqldb

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestBurstKeepsItsConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const callers = 8
		server := &primary{answer: after(time.Millisecond)}
		p := afterFailover(t, server, 0)
		p.HandOverWhile(func() bool { return true })

		for range 20 {
			var calls sync.WaitGroup
			for range callers {
				calls.Go(func() {
					if !write(t, p, time.Second) {
						t.Error("a statement has failed")
					}
				})
			}
			calls.Wait()
		}
		if dials := server.dials.Load(); dials > callers {
			t.Errorf("%d callers have opened %d connections", callers, dials)
		}

		time.Sleep(2 * spareFor)
		if kept := p.db.Stats().InUse; kept > 0 {
			t.Errorf("%d connections have not returned to the pool", kept)
		}
	})
}
