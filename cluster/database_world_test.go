package cluster

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/network/delivery"
	"rescind/internal/testing/sqlmodel"
)

// This file runs real nodes with default settings on the model database and the virtual network, injects faults, and
// records them. The oracle in database_oracle_test.go judges each answer by that record.

const (
	worldStep    = 100 * time.Millisecond // Users send a request to each replica this often.
	logoutEvery  = 1500 * time.Millisecond
	worldPool    = 4               // This is the size of each application's pool.
	declaredDead = 5 * time.Second // Memberlist needs this long to give a killed member up.
)

// databaseWorld is a database, its replicas and their users. Only the test's goroutine calls its methods.
type databaseWorld struct {
	t        *testing.T
	began    time.Time
	database sqlmodel.Database
	outage   sqlmodel.Faults // This fault of the database hits every replica.
	latency  time.Duration   // Each statement takes this much longer.
	nats     *worldNATS      // The pointer is nil if the replicas gossip. Otherwise NATS is their only transport.
	replicas []*worldReplica // The slice includes the replicas that have ended.
	oracle   databaseOracle
	story    []string

	loggedOutAt time.Duration
	background  sync.WaitGroup
	mu          sync.Mutex // mu guards confirmed.
	confirmed   []worldLogout
}

type worldLogout struct {
	token  rescind.Token
	author *worldReplica
	at     time.Duration // The logout returned at this time.
}

// worldReplica is one process, with the faults that it has now.
type worldReplica struct {
	replicaRecord
	name, address string

	node  *Node
	link  *sqlmodel.Client
	clock wrongClock

	linkFault sqlmodel.Faults // This fault hits only this replica.
	firewall  firewall
	thaw      func() // The function is nil unless the process is frozen.
	freePool  func() // The function is nil unless the application holds all connections that it can get.
	isStarved bool   // The full pool has got the replica's own connection, because that has failed.
}

// newDatabaseWorld starts count replicas, and returns when they are ready.
func newDatabaseWorld(t *testing.T, count int) *databaseWorld {
	w := &databaseWorld{t: t, began: time.Now()}
	w.oracle.world = w
	t.Cleanup(w.close)
	w.add(count)
	return w
}

// add starts count replicas, each when the one before is ready.
func (w *databaseWorld) add(count int) {
	w.t.Helper()
	for range count {
		w.awaitReady(w.start(""))
	}
}

func (w *databaseWorld) now() time.Duration { return time.Since(w.began) }

func (w *databaseWorld) note(format string, args ...any) {
	w.story = append(w.story, fmt.Sprintf("%8.3f s  ", w.now().Seconds())+fmt.Sprintf(format, args...))
}

func (w *databaseWorld) failf(format string, args ...any) {
	w.t.Helper()
	w.note(format, args...)
	w.t.Fatal("\n" + strings.Join(w.story, "\n"))
}

func (w *databaseWorld) running() []*worldReplica {
	return slices.DeleteFunc(slices.Clone(w.replicas), (*worldReplica).hasEnded)
}

// start starts a replica at the address, or at a new one if that is empty. It does not wait until the replica is ready.
func (w *databaseWorld) start(address string) *worldReplica { return w.startWithClock(address, 0) }

func (w *databaseWorld) startWithClock(address string, lead time.Duration) *worldReplica {
	r := &worldReplica{name: fmt.Sprint("n", len(w.replicas)), link: w.database.Connect(w.t)}
	r.clock.set(lead)
	r.link.DB.SetMaxOpenConns(worldPool)

	// A real start waits for the stored key, and has no gossip until then. This one gets the key in any case.
	cfg := Config{Name: r.name, SQL: r.link.DB, Gossip: &Gossip{Bind: cmp.Or(address, "127.0.0.1:0")}, Logger: quiet}
	cfg.Now = r.clock.now
	if w.nats != nil {
		cfg.Gossip, cfg.NATS, cfg.Key = nil, &NATS{URL: w.nats.ClientURL()}, worldKey
	}
	cfg, err := cfg.WithStoredKey(w.t.Context())
	if err != nil {
		w.t.Fatal(err)
	}
	w.applyLink(r)
	if r.node, err = testStart(cfg); err != nil {
		w.t.Fatal(err)
	}

	r.address = r.node.GossipAddr()
	r.startedAt = w.now()
	w.replicas = append(w.replicas, r)
	w.note("%s starts at %s", r.name, r.address)
	w.oracle.observe()
	return r
}

// awaitReady returns as soon as the replica is ready.
func (w *databaseWorld) awaitReady(r *worldReplica) *worldReplica {
	w.t.Helper()
	if !w.passUntil(r.node.Ready(), 20*time.Second) {
		w.failf("%s is not ready: %v", r.name, r.node.Status().Reasons)
	}
	return r
}

// kill ends the process without a word to its peers or its database.
func (w *databaseWorld) kill(r *worldReplica) {
	w.note("%s is killed", r.name)
	w.oracle.noteEnd(r, false)
	r.link.SetFaults(databaseDown)

	cutOff(r.node, true)
	if w.nats == nil {
		w.dropMember(virtualGossipOf(r.node))
	}
	r.release()
	w.background.Go(func() { _ = r.node.Close() }) // A node that reaches nothing may fail to hand over.
}

// dropMember frees the address of a killed member, whose peers give it up later.
func (w *databaseWorld) dropMember(g *virtualGossip) {
	var peers []*virtualGossip
	withVirtualNet(func() {
		peers = g.live()
		clear(g.peers)
		delete(virtualNet.gossip, g.address)
	})
	w.background.Go(func() {
		time.Sleep(declaredDead)
		withVirtualNet(func() {
			for _, peer := range peers {
				peer.note(g, delivery.PeerDead)
			}
		})
	})
}

// stop ends the process cleanly, and returns when it has exited. A frozen process gets the signal as it thaws.
func (w *databaseWorld) stop(r *worldReplica) {
	w.note("%s stops", r.name)
	r.release()
	w.applyLink(r)
	w.oracle.noteEnd(r, true)

	exited := make(chan struct{})
	w.background.Go(func() {
		defer close(exited)
		_ = r.node.Close() // The oracle judges the effect.
	})
	w.passUntil(exited, time.Minute)
}

// release ends a freeze, and frees the pool.
func (r *worldReplica) release() {
	for _, end := range []*func(){&r.thaw, &r.freePool} {
		if *end != nil {
			(*end)()
			*end = nil
		}
	}
	r.isStarved = false
}

// setOutage gives the database a fault, or repairs it.
func (w *databaseWorld) setOutage(f sqlmodel.Faults) {
	w.note("the database has the faults %+v", f)
	w.outage = f
	for _, r := range w.running() {
		w.applyLink(r)
	}
	w.oracle.observe()
}

func (w *databaseWorld) setLink(r *worldReplica, f sqlmodel.Faults) {
	w.note("%s's link to the database has the faults %+v", r.name, f)
	r.linkFault = f
	w.applyLink(r)
	w.oracle.observe()
}

// faultOf returns what the replica's statements meet.
func (w *databaseWorld) faultOf(r *worldReplica) sqlmodel.Faults {
	if r.thaw != nil {
		return sqlmodel.Faults{IsSilent: true}
	}
	return cmp.Or(r.linkFault, w.outage)
}

func (w *databaseWorld) applyLink(r *worldReplica) {
	f := w.faultOf(r)
	r.isStarved = r.freePool != nil && (r.isStarved || f != sqlmodel.Faults{})
	f.Delay = w.latency
	r.link.SetFaults(f)
}

func (w *databaseWorld) setFirewall(r *worldReplica, f firewall) {
	w.note("%s's gossip has the faults %+v", r.name, f)
	r.firewall = f
	withVirtualNet(func() { r.port().firewall = f })
	w.oracle.observe()
}

// port returns the replica's only transport.
func (r *worldReplica) port() *virtualPort {
	if client, ok := r.node.network.nats.(*virtualNATS); ok {
		return &client.virtualPort
	}
	return &virtualGossipOf(r.node).virtualPort
}

// setClock lets the replica's wall clock step. A lead of 0 corrects it.
func (w *databaseWorld) setClock(r *worldReplica, lead time.Duration) {
	w.note("%s's clock is %v ahead", r.name, lead)
	r.clock.set(lead)
	r.clockSetAt = w.now()
}

// startAndStall starts a replica, which freezes for the time d before any message has reached it. As it wakes, its
// timers fire before the next message arrives. It freezes at once, or when it has loaded its store.
func (w *databaseWorld) startAndStall(hasLoaded bool, d time.Duration) *worldReplica {
	w.t.Helper()
	r := w.start("")
	withVirtualNet(func() { r.port().isDeaf = true })
	for end := w.now() + repairedWithin; hasLoaded && r.node.state.latest() == nil && w.now() < end; {
		w.pass(worldStep)
	}
	w.freeze(r)
	if hasLoaded {
		r.link.SetFaults(w.outage) // No statement is under way, so the database answers as soon as the replica wakes.
	}
	w.pass(d)
	w.repair(r)
	w.pass(2 * time.Second) // TCP resends the lost packets after a pause.
	withVirtualNet(func() { r.port().isDeaf = false })
	return r
}

// freeze halts the replica's loop and its statements. Its messages wait, as in a socket's buffer.
func (w *databaseWorld) freeze(r *worldReplica) {
	w.note("%s freezes", r.name)
	thawed := make(chan struct{})
	r.thaw = func() { close(thawed) }
	w.background.Go(func() {
		_ = r.node.loop.do(context.Background(), func(*gossip.Core) error { <-thawed; return nil })
	})
	w.applyLink(r)
	w.oracle.observe()
}

// fillPool lets the application take every connection that it can get, and wait for more.
func (w *databaseWorld) fillPool(r *worldReplica) {
	w.note("%s's application fills its pool", r.name)
	ctx, cancel := context.WithCancel(context.Background())
	r.freePool = cancel
	r.isStarved = w.now() < r.readsFrom // The replica may not have replaced its connection since a fault.
	for range 2 * worldPool {
		w.background.Go(func() { holdConnection(ctx, r.link.DB) })
	}
	w.applyLink(r)
	w.oracle.observe()
}

func holdConnection(ctx context.Context, db *sql.DB) {
	if conn, err := db.Conn(ctx); err == nil {
		<-ctx.Done()
		conn.Close()
	}
}

// repair ends all faults of the replica itself.
func (w *databaseWorld) repair(r *worldReplica) {
	r.release()
	r.linkFault = sqlmodel.Faults{}
	w.applyLink(r)
	w.setFirewall(r, firewall{})
	w.story[len(w.story)-1] += ", and is repaired"
}

// pass lets users work for the time d.
func (w *databaseWorld) pass(d time.Duration) {
	w.t.Helper()
	w.passUntil(nil, d)
}

// passUntil is like pass, but ends as soon as done is closed, and reports whether it was.
func (w *databaseWorld) passUntil(done <-chan struct{}, d time.Duration) (isDone bool) {
	w.t.Helper()
	for end := w.now() + d; w.now() < end && !isDone; {
		select {
		case <-done:
			isDone = true
		case <-time.After(min(worldStep, end-w.now())):
		}
		w.oracle.observe()
		w.visit()
	}
	return isDone
}

// visit sends requests to the replicas that a load balancer would use.
func (w *databaseWorld) visit() {
	w.t.Helper()
	logsOut := w.now()-w.loggedOutAt >= logoutEvery
	if logsOut {
		w.loggedOutAt = w.now()
	}
	w.mu.Lock()
	confirmed := w.confirmed
	w.mu.Unlock()

	for _, r := range w.running() {
		if r.readyAt == 0 || r.thaw != nil {
			continue
		}
		w.oracle.judge(r, confirmed)
		if logsOut && w.faultOf(r) == (sqlmodel.Faults{}) {
			w.logOut(r)
		}
	}
}

// logOut logs out a new token. If the replica's clock is wrong, it logs out the token's user, because that record
// depends on the clock.
func (w *databaseWorld) logOut(r *worldReplica) {
	token := tokenOf(fmt.Sprint(r.name, " at ", w.now()))
	logout := logoutOf(token.ID)
	if r.clock.lead.Load() != 0 {
		token.Subject = token.ID
		token.IssuedAt = token.IssuedAt.Add(-time.Second)
		logout.Scope = rescind.ScopeSub
	}
	w.background.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		if _, err := r.node.Revoke(ctx, logout, rescind.AckDefault); err != nil {
			return
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.confirmed = append(w.confirmed, worldLogout{token: token, author: r, at: w.now()})
	})
}

func (w *databaseWorld) close() {
	for _, r := range w.running() {
		w.kill(r)
	}
	w.background.Wait()
}
