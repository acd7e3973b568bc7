package sqllog

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/base/retry"
	"rescind/internal/storage/durable"
)

// fleetWorld simulates a fleet. Each replica is a real Log and a real gossip.Core, and the network carries
// messages at once. Memberlist and the encryption of messages are left out.
type fleetWorld struct {
	*world

	mu       sync.Mutex // mu guards replicas, whose elements never change.
	replicas []*replica

	lossEvery  atomic.Int64 // The network drops one of this many messages, or none if it is 0.
	sent       atomic.Int64 // A message counts once for each receiver.
	heartbeats atomic.Int64
}

// replica drives a Core as package cluster does.
type replica struct {
	*node
	fleet  *fleetWorld
	origin gossip.Origin
	events chan func()
	halt   func()

	isWaiting atomic.Bool // A logout is under way.
	isDeaf    atomic.Bool // The network drops every message to this replica.

	// Only the replica's own goroutine uses these fields.
	core    *gossip.Core
	stored  map[uint64]chan struct{} // The channel is closed when the record with this number is in the log.
	asking  map[gossip.Origin]bool
	ackedBy map[gossip.Origin]uint64
}

func (r *replica) Unacknowledged() (_ map[gossip.Origin]bool, hasWaiters bool) {
	asking := r.asking
	r.asking = nil
	return asking, r.isWaiting.Load()
}

// askAfter is how long a logout waits for acknowledgements before it asks the missing replicas again.
const askAfter = 10 * time.Millisecond

// awaitEnforcement waits as a logout does after its commit: until every registered replica has acknowledged the
// replica's records, or else for FreshFor.
func (r *replica) awaitEnforcement() {
	ctx, cancel := context.WithTimeout(context.Background(), FreshFor)
	defer cancel()
	peers, isComplete := r.CurrentPeers(ctx)
	if !isComplete {
		<-ctx.Done()
		return
	}

	for pause := askAfter; retry.Pause(ctx, pause); pause *= 2 {
		missing := map[gossip.Origin]bool{}
		r.do(func() {
			for _, peer := range peers {
				if origin := gossip.Origin(peer.Origin); r.ackedBy[origin] < r.core.Durable() {
					missing[origin] = pause > askAfter
				}
			}
			r.asking = missing
		})
		if len(missing) == 0 {
			return
		}
	}
}

func (f *fleetWorld) running() []*replica {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.replicas
}

// add starts a replica. One that knows nothing of large fleets stands for an earlier release.
func (f *fleetWorld) add(knowsFleets bool) *replica {
	n := f.start()
	r := &replica{
		node:    n,
		fleet:   f,
		origin:  gossip.Origin(n.identity.Origin),
		events:  make(chan func(), 2048),
		stored:  map[uint64]chan struct{}{},
		ackedBy: map[gossip.Origin]uint64{},
	}
	// Without a key, nothing is signed. Signatures would take most of the simulation's time.
	cfg := gossip.Config{Origin: r.origin, Epoch: epoch, ForgetAfter: RegistrationTTL, Complete: true}
	r.core = gossip.New(cfg, n.cfg.Steady(), rescind.MillisOf(time.Now()))
	r.core.SetHurry(false)
	r.core.MarkFirstNode()
	if knowsFleets {
		r.core.SharedLog().SetDatabase(r)
	}

	ctx, cancel := context.WithCancel(context.Background())
	var workers sync.WaitGroup
	workers.Go(func() { r.run(ctx, &workers) })
	r.halt = func() {
		cancel()
		workers.Wait()
	}
	f.t.Cleanup(r.halt)

	f.mu.Lock()
	defer f.mu.Unlock()
	f.replicas = append(slices.Clip(f.replicas), r)
	return r
}

// remove stops a replica. A killed one says nothing, and leaves its registration behind.
func (f *fleetWorld) remove(r *replica, isKilled bool) {
	f.mu.Lock()
	f.replicas = slices.DeleteFunc(slices.Clone(f.replicas), func(other *replica) bool { return other == r })
	f.mu.Unlock()

	if isKilled {
		f.change(func() { r.failure = errDown })
	} else {
		r.do(r.core.Leave)
	}
	r.halt()
	r.stop()
}

// do runs f on the replica's goroutine.
func (r *replica) do(f func()) {
	done := make(chan struct{})
	r.events <- func() {
		f()
		close(done)
	}
	<-done
}

func (r *replica) run(ctx context.Context, workers *sync.WaitGroup) {
	tick := time.NewTimer(0)
	defer tick.Stop()
	var tickedAt time.Duration
	r.reportRead()
	for {
		select {
		case <-ctx.Done():
			return
		case event := <-r.events:
			event()
		case <-r.hasRead:
			r.reportRead()
		case <-tick.C:
			r.core.Tick(r.cfg.Steady(), rescind.MillisOf(time.Now()))
			tickedAt = r.cfg.Steady()
		}
		tick.Reset(max(r.core.Next(), tickedAt+gossip.TickWithin) - r.cfg.Steady())

		ready := r.core.Ready(r.cfg.Steady())
		r.receive(ready.Apply)
		for _, out := range ready.Send {
			r.send(out)
		}
		for _, ack := range ready.Acks {
			r.ackedBy[ack.Origin] = max(r.ackedBy[ack.Origin], ack.Seq)
		}
		if ready.Commit != nil {
			workers.Go(func() { r.store(ctx, ready.Commit) })
		}
	}
}

func (r *replica) reportRead() {
	held, asOf := r.Held()
	positions := make(map[gossip.Origin]gossip.Position, len(held))
	for origin, at := range held {
		positions[gossip.Origin(origin)] = at
	}
	r.core.SharedLog().ReportRead(r.cfg.Steady(), asOf, positions)
}

func (r *replica) store(ctx context.Context, commit *gossip.Commit) {
	if r.Commit(ctx, durable.Batch{Records: commit.Records, Own: commit.Own}) != nil {
		return
	}
	r.events <- func() {
		r.core.Advance()
		for seq, stored := range r.stored {
			if seq <= commit.Own {
				close(stored)
				delete(r.stored, seq)
			}
		}
	}
}

func (r *replica) send(out gossip.Outgoing) {
	f := r.fleet
	b, isHeartbeat := out.Message.Body.(*gossip.Heartbeat)
	isHeartbeat = isHeartbeat && !isRequestOrReply(out, b)
	for _, to := range f.running() {
		if to == r || (out.To != 0 && out.To != to.origin) {
			continue
		}
		if isHeartbeat {
			f.heartbeats.Add(1)
		}
		count := f.sent.Add(1)
		isLost := f.lossEvery.Load() > 0 && count%f.lossEvery.Load() == 0
		isAdmitted := to.IsRegistered(uint64(r.origin)) || to.WasRegistered(uint64(r.origin))
		if isAdmitted && !isLost && !to.isDeaf.Load() {
			to.events <- func() { to.core.Step(to.cfg.Steady(), out.Message) }
		}
	}
}

// isRequestOrReply reports whether the heartbeat b belongs to an acknowledgement. Any other has its sender's own entry.
func isRequestOrReply(out gossip.Outgoing, b *gossip.Heartbeat) bool {
	return !slices.ContainsFunc(b.Vector, func(v gossip.VectorEntry) bool { return v.Origin == out.Message.From })
}

// propose begins a logout. The result is closed when the log holds it.
func (r *replica) propose(logout []rescind.Record) <-chan struct{} {
	stored := make(chan struct{})
	r.Merge(logout, false)
	r.do(func() { r.stored[r.core.Propose(logout)] = stored })
	return stored
}

func (r *replica) holds(logout []rescind.Record) (isHeld bool) {
	r.world.change(func() { _, isHeld = r.set[logout[0].Digest] })
	return isHeld
}

func (r *replica) members() (count int) {
	r.do(func() { count = len(r.core.Members(r.cfg.Steady())) })
	return count
}
