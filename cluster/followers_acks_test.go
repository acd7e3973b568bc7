package cluster

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"rescind"
	"rescind/follow"
	"rescind/internal/protocol/freshness"
	"rescind/internal/protocol/lease"
	"rescind/internal/testing/sqlmodel"
)

// leaseHolder is a follower that is wired straight to a parent's feed, in virtual time.
type leaseHolder struct {
	*lease.Gate

	mu       sync.Mutex // mu guards the fields below.
	version  uint64
	child    *follow.Child
	parent   *follow.Parent
	isFrozen bool
	until    time.Duration // The holder's lease ends at this time.
	records  int
}

// attachHolder connects a follower that speaks the given version of the feed, and returns when it has a lease.
func attachHolder(t *testing.T, parent *Node, version uint64) *leaseHolder {
	h := &leaseHolder{Gate: lease.NewGate(steady), version: version, parent: follow.NewParent(parent.followers.feed)}
	h.child = follow.NewChild(follow.ChildConfig{Name: "orders", Instance: 1, Leases: h})
	h.child.Connected(h.now())

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for ctx.Err() == nil {
			h.exchange()
			time.Sleep(time.Millisecond)
		}
	})
	t.Cleanup(func() {
		stop()
		running.Wait()
		h.SetOffered(false)
	})

	time.Sleep(time.Second)
	if !h.hasLease() {
		t.Fatal("the follower has got no lease")
	}
	return h
}

func (h *leaseHolder) now() follow.Now {
	return follow.Now{Steady: steady(), Wall: rescind.MillisOf(time.Now())}
}

func (*leaseHolder) SetSettings(string) {}

func (h *leaseHolder) Prove(until time.Duration) {
	h.until = max(h.until, until)
	h.Gate.Prove(until)
}

// exchange passes the frames that are due in both directions.
func (h *leaseHolder) exchange() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.isFrozen {
		return
	}

	for f, _, _ := h.parent.Next(steady()); f != nil; f, _, _ = h.parent.Next(steady()) {
		if echo, ok := f.(*follow.Echo); ok {
			echo.Clock = h.now().Wall
		}
		_ = h.child.Step(h.now(), f) // After an error, the holder gets no lease.
	}
	h.child.Tick(h.now())

	ready := h.child.Ready()
	h.records += len(ready.Apply)
	for _, f := range ready.Send {
		if hello, ok := f.(*follow.Hello); ok {
			hello.Newest = h.version
		}
		_ = h.parent.Step(f)
	}
}

func (h *leaseHolder) freeze(isFrozen bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.isFrozen = isFrozen
}

func (h *leaseHolder) hasLease() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return steady() < h.until
}

func (h *leaseHolder) received() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.records
}

// newParentRig starts the member n0 and the parent n1, which has a follower.
func newParentRig(t *testing.T, version uint64) (*databaseRig, *leaseHolder) {
	r := newDatabaseRig(t, 1)
	parent := r.add(followed)
	r.settle()
	return r, attachHolder(t, parent, version)
}

func TestLogoutReturnsOnceTheFollowerHasIt(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r, holder := newParentRig(t, follow.Version)
		for writer := range r.nodes {
			time.Sleep(time.Second) // The reader has passed the previous record on again.
			before := holder.received()
			wantWait(t, "the logout", 0, func() { r.revoke(writer, fmt.Sprint(writer), rescind.AckDefault) })
			if holder.received() == before {
				t.Errorf("the logout at n%d has returned before the follower had it", writer)
			}
		}
	})
}

// The rounds begin at different times between two of the parent's heartbeats.
func TestLogoutOutlastsTheLeaseOfAFrozenFollower(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r, holder := newParentRig(t, follow.Version)
		const rounds = 20
		for round := range rounds {
			writer := round % 2
			r.nodes[1].FreshWithin(time.Millisecond) // This keeps the heartbeats fast.
			time.Sleep(time.Second + 37*time.Millisecond)

			holder.freeze(true)
			began := time.Now()
			r.revoke(writer, fmt.Sprint(round), rescind.AckDefault)
			if took := time.Since(began); holder.hasLease() || took > freshness.Window+roundTrips {
				t.Errorf("the logout at n%d took %v; the follower's lease goes on: %v", writer, took, holder.hasLease())
			}
			holder.freeze(false)
		}

		if count := r.nodes[1].Status().Counters.ExpiredLeases; count < rounds {
			t.Errorf("the parent counts %d expired leases in %d rounds", count, rounds)
		}
	})
}

func TestClosingParentStaysRegisteredWhileALeaseLasts(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		r, holder := newParentRig(t, follow.Version)
		holder.freeze(true)
		var closing sync.WaitGroup
		defer closing.Wait()
		closing.Go(func() { r.nodes[1].Close() })

		for holder.hasLease() {
			r.database.Change(func(tables *sqlmodel.Tables) {
				if len(tables.Peers) != 2 {
					t.Errorf("%d members are registered while the lease lasts", len(tables.Peers))
				}
			})
			time.Sleep(10 * time.Millisecond)
		}
	})
}
