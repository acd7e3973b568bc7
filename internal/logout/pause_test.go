package logout

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// stalling holds up the first wait for its end, as a machine does that gives the process no processor.
type stalling struct {
	context.Context
	stall func()
}

func (s stalling) Done() <-chan struct{} {
	s.stall()
	return s.Context.Done()
}

func TestAStallDoesNotHideAHangUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const stall = 5 * hangUpWait
		request, hangUp := context.WithCancel(t.Context())
		defer hangUp()
		time.AfterFunc(stall+hangUpWait/2, hangUp) // net/http runs only after the stall.

		if !hasHungUp(stalling{request, sync.OnceFunc(func() { synctest.Sleep(stall) })}) {
			t.Error("the caller has hung up, but counts as waiting")
		}
	})
}

func TestAWaitingCallerIsDelayedByHangUpWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		if hasHungUp(t.Context()) {
			t.Error("the caller waits, but counts as having hung up")
		}
		if waited := time.Since(began); waited != hangUpWait {
			t.Errorf("waited %v; want %v", waited, hangUpWait)
		}
	})
}
