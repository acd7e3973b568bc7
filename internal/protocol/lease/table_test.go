package lease

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rescind/internal/protocol/freshness"
)

// tableRig is a Table in virtual time, with a log of what it has done.
type tableRig struct {
	*Table
	t     *testing.T
	start time.Time
	log   []string // The table's lock guards this field.
}

func withTable(t *testing.T, test func(*tableRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &tableRig{t: t, start: time.Now()}
		r.Table = NewTable(r.now, func(holders []string) { r.log = append(r.log, fmt.Sprint("expired ", holders)) })
		test(r)
	})
}

func (r *tableRig) now() time.Duration { return time.Since(r.start) }

func (r *tableRig) grant(holder string) *Lease {
	l := &Lease{Holder: holder}
	r.Grant(l)
	return l
}

func (r *tableRig) await(name string, position uint64) {
	r.After(position, func() { r.log = append(r.log, fmt.Sprint(name, " at ", r.now())) })
}

// want lets every lease run out, and compares the log.
func (r *tableRig) want(log ...string) {
	r.t.Helper()
	time.Sleep(2 * freshness.Window)
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Equal(r.log, log) {
		r.t.Errorf("got %q, want %q", r.log, log)
	}
	r.log = nil
}

func TestWaitEndsWithTheLastAcknowledgement(t *testing.T) {
	withTable(t, func(r *tableRig) {
		r.await("without leases", 1)
		a, b := r.grant("a"), r.grant("b")
		r.await("with leases", 5)
		r.Ack(b, 5)
		r.Ack(a, 4)
		time.Sleep(time.Millisecond)
		r.Ack(a, 6)
		r.want("without leases at 0s", "with leases at 1ms")
	})
}

func TestWaitEndsWhenTheLeaseRunsOut(t *testing.T) {
	withTable(t, func(r *tableRig) {
		r.grant("silent")
		time.Sleep(100 * time.Millisecond)
		r.Ack(r.grant("quick"), 1)
		r.await("logout", 1)
		r.want("expired [silent]", "logout at 400ms")
	})
}

func TestRenewalsExtendNoWaitBeyondOneLease(t *testing.T) {
	withTable(t, func(r *tableRig) {
		l := r.grant("silent")
		r.await("logout", 1)
		time.Sleep(300 * time.Millisecond)
		r.Grant(l)
		r.want("expired [silent]", "logout at 400ms")
	})
}

func TestWaitsKeepTheirOrder(t *testing.T) {
	withTable(t, func(r *tableRig) {
		l := r.grant("a")
		r.await("first", 2)
		r.await("second", 1)
		r.Ack(l, 1)
		time.Sleep(time.Millisecond)
		r.Ack(l, 2)
		r.want("first at 1ms", "second at 1ms")
	})
}

// A follower that gets its lease later has received the records before that lease.
func TestNoPositionIsAwaitedTwice(t *testing.T) {
	withTable(t, func(r *tableRig) {
		r.await("logout", 1)
		r.grant("later")
		r.await("heartbeat", 1)
		r.want("logout at 0s", "heartbeat at 0s")
	})
}

func TestHolderThatAcknowledgesNothingGetsNoFurtherLease(t *testing.T) {
	withTable(t, func(r *tableRig) {
		l := r.grant("silent")
		r.await("first", 1)
		r.want("expired [silent]", "first at 400ms")

		if r.Grant(l) {
			t.Error("the silent holder gets another lease")
		}
		r.await("second", 2)
		r.want("second at 800ms")

		r.Ack(l, 1)
		if !r.Grant(l) {
			t.Error("the holder has caught up, and gets no lease")
		}
	})
}

func TestLeaseThatIsGivenBackDelaysNothing(t *testing.T) {
	withTable(t, func(r *tableRig) {
		l := r.grant("a")
		r.await("closing", End)
		r.Ack(l, End)
		r.want("closing at 0s")
		if r.Grant(l) {
			t.Error("a connection gets a lease after it has given one back")
		}
	})
}

func TestReconnectsLeaveOnlyUnexpiredLeases(t *testing.T) {
	withTable(t, func(r *tableRig) {
		const every = 10 * time.Millisecond
		for range 1000 {
			r.grant("flapping")
			time.Sleep(every)
		}
		if most := int(freshness.Window / every); len(r.leases) > most {
			t.Errorf("the table has %d leases, want at most %d", len(r.leases), most)
		}
	})
}
