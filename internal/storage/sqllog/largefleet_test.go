package sqllog

import (
	"errors"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"rescind/internal/protocol/fleet"
	"rescind/internal/storage/durable"
	"rescind/internal/testing/sqlmodel"
)

// pretend replaces the registrations of replicas that do not run with count new ones, which never expire.
func (w *world) pretend(count int) {
	w.change(func() {
		for node, row := range w.Peers {
			if row.Data == nil {
				delete(w.Peers, node)
			}
		}
		random := rand.New(rand.NewPCG(1, 2))
		for range count {
			w.Peers[int64(random.Uint64())] = sqlmodel.Peer{Expires: math.MaxInt64}
		}
	})
}

// startAmong starts a replica that finds count other registrations, and lets it settle.
func (w *world) startAmong(count int) *node {
	w.start().stop()
	w.pretend(count)
	n := w.start()
	time.Sleep(meetFor)
	return n
}

// rowsDuring returns how many rows n reads while f runs.
func (n *node) rowsDuring(f func()) (rows int) {
	n.world.change(func() { n.rowsRead = 0 })
	f()
	n.world.change(func() { rows = n.rowsRead })
	return rows
}

func TestFleetIsLargeFrom51UntilFewerThan40(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.start()
		for _, step := range []struct {
			replicas int
			isLarge  bool
		}{{50, false}, {51, true}, {40, true}, {39, false}, {50, false}, {1000, true}, {1, false}} {
			w.pretend(step.replicas - 1)
			time.Sleep(RegistrationTTL)
			if n.IsLarge() != step.isLarge || len(n.Peers()) != step.replicas-1 {
				t.Fatalf("among %d replicas, one lists %d peers; large: %t", step.replicas, len(n.Peers()), n.IsLarge())
			}
			if peers, isComplete := n.CurrentPeers(t.Context()); !isComplete || len(peers) != step.replicas-1 {
				t.Errorf("among %d replicas, a logout waits for %d; complete: %t", step.replicas, len(peers), isComplete)
			}
		}
	})
}

func TestRowsReadDoNotGrowWithTheFleet(t *testing.T) {
	rows := map[int]int{}
	for _, replicas := range []int{10, 1000} {
		inWorld(t, func(t *testing.T, w *world) {
			n := w.startAmong(replicas - 1)
			rows[replicas] = n.rowsDuring(func() {
				for range 10 {
					other := w.start()
					time.Sleep(FreshFor)
					if !n.IsRegistered(other.identity.Origin) {
						t.Errorf("among %d replicas, a new one is not listed in time", replicas)
					}
					time.Sleep(10 * time.Second)
					other.stop()
				}
			})
		})
	}
	if rows[1000] > 2*rows[10] {
		t.Errorf("the rows read, by the fleet's size: %v", rows)
	}
}

func TestLogoutsOfALargeFleetShareOneReadOfTheRegistrations(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const replicas = 1000
		n := w.startAmong(replicas - 1)
		rows := n.rowsDuring(func() {
			var logouts sync.WaitGroup
			for range 20 {
				logouts.Go(func() { n.CurrentPeers(t.Context()) })
			}
			logouts.Wait()
		})
		if rows < replicas || rows > 2*replicas+peersPage { // A call may miss the beginning of the first read.
			t.Errorf("20 logouts have read %d rows", rows)
		}
	})
}

// A large fleet keeps listing a replica whose row has gone, but that replica has no lease.
func TestLogoutOfALargeFleetWaitsForTheReplicasOfThatMoment(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		writer := w.startAmong(1000)
		awaits := func(n *node) bool {
			peers, isComplete := writer.CurrentPeers(t.Context())
			_, isFound := findPeer(peers, n.origin)
			return isFound || !isComplete
		}

		other := w.start()
		if !awaits(other) {
			t.Error("a logout does not wait for a replica that has just started")
		}
		other.stop()
		if awaits(other) {
			t.Error("a logout waits for a replica that has stopped")
		}
	})
}

// Each logout competes with the lookup of one registration.
func TestLogoutOfALargeFleetIgnoresPartialReads(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		const others = 1000
		n := w.startAmong(others)
		for range 20 {
			n.Recheck(1)
			signal(n.lookups.wanted)
			if peers, _ := n.CurrentPeers(t.Context()); len(peers) != others {
				t.Fatalf("a logout waits for %d replicas", len(peers))
			}
		}
	})
}

// A replica of a large fleet notices the loss of its row only when it renews that row, and here its renewals fail.
func TestLogoutsOfALargeFleetWaitForAReplicaWhoseRowIsLost(t *testing.T) {
	for _, others := range []int{fleet.SmallBelow, 1000} {
		inWorld(t, func(t *testing.T, w *world) {
			holder := w.startAmong(1000)
			w.pretend(others) // Among 40, the holder still counts the fleet as large, and the writer counts it as small.
			writer := w.start()
			time.Sleep(meetFor)
			holder.ownRow.change(func() { holder.ownRow.isAsked = true })
			time.Sleep(maxPause)
			w.change(func() {
				delete(w.Peers, int64(holder.origin))
				delete(w.Peers, int64(writer.origin))
				holder.blocksRenewals = true
			})

			for end := time.Now().Add(RegistrationTTL); time.Now().Before(end); time.Sleep(readEvery) {
				peers, isComplete := writer.CurrentPeers(t.Context())
				_, isAwaited := findPeer(peers, holder.origin)
				if hasLease := holder.Promise() == nil; hasLease && isComplete && !isAwaited {
					t.Fatalf("among %d, a logout does not wait for the holder of a lease", others)
				}
			}
			if writer.logoutWaits() {
				t.Errorf("among %d, logouts still wait after the lease has ended", others)
			}
		})
	}
}

func TestReplicaPastTheLimitFailsAtOnce(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		last := w.startAmong(fleet.MaxReplicas - 1)
		began := time.Now()
		_, err := w.tryStart(1)
		if !errors.Is(err, errTooManyReplicas) || time.Since(began) > time.Second {
			t.Errorf("after %v, the start returns %v", time.Since(began), err)
		}
		time.Sleep(RegistrationTTL)
		if err := last.ReadTrouble(); err != nil {
			t.Errorf("a running replica is affected: %v", err)
		}
	})
}

func TestRegistrationsJudgeTheClockInALargeFleet(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		n := w.startAmong(1000)
		other := w.start()
		isOffBy := map[time.Duration]bool{0: false, 29 * time.Second: false, time.Hour: true, -time.Minute: true}
		for lead, want := range isOffBy {
			other.wallLead.Store(int64(lead))
			_, isOffAtOnce := other.ClockOff()
			time.Sleep(2 * listEvery)
			_, isOff := other.ClockOff()
			_, isPeerOff := n.ClockOff()
			if isOffAtOnce != want || isOff != want || isPeerOff {
				t.Errorf("a lead of %v is off at once: %t, later: %t; the peer is off: %t", lead, isOffAtOnce, isOff, isPeerOff)
			}
			if got := n.ClocksAhead(); (got - max(lead, 0)).Abs() > leadPrecision {
				t.Errorf("the peer takes a lead of %v for %v", lead, got)
			}
		}
	})
}

// If the fleet counted as small for a moment, all replicas would send heartbeats to each other.
func TestLargeFleetOutlastsTroubleWithTheDatabase(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var nodes []*node
		for range fleet.LargeFrom {
			nodes = append(nodes, w.start())
		}
		blockRenewals := func(isBlocked bool) {
			for _, n := range nodes {
				n.blocksRenewals = isBlocked
			}
		}
		for _, trouble := range []func(){
			func() { w.downUntil = time.Now().Add(RegistrationTTL + time.Second) },
			func() { clear(w.Peers) },
			func() { w.Lead = time.Hour },
			func() { blockRenewals(true) },
			func() { blockRenewals(false) },
		} {
			time.Sleep(time.Second)
			w.change(trouble)
			for range 55 {
				time.Sleep(time.Second)
				if behind, isOff := nodes[0].ClockOff(); isOff {
					t.Fatalf("a correct clock counts as %v behind", behind)
				}
			}
		}
		for _, n := range nodes {
			if log := n.logged.String(); strings.Contains(log, "the fleet is small") || len(n.Peers()) != len(nodes)-1 {
				t.Fatalf("a replica lists %d peers, and has logged:\n%s", len(n.Peers()), log)
			}
		}
	})
}

// A replica with an outdated position of a peer would wait in vain for that peer's versions.
func TestACompactionKeepsThePositionsOfALargeFleet(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var writers []*node
		for i := range maxFormer + 5 {
			n := w.start()
			batch := durable.Batch{Records: records(i, 1), Own: 1}
			if err := n.Commit(t.Context(), batch); err != nil {
				t.Fatal(err)
			}
			writers = append(writers, n)
		}
		if err := writers[0].Compact(t.Context(), writers[0], 0); err != nil {
			t.Fatal(err)
		}

		held, _ := w.start().Held()
		for i, n := range writers {
			if at := held[n.identity.Origin]; at.Seq != 1 {
				t.Errorf("the position of writer %d is %v", i, at)
			}
		}
	})
}

func TestStatementsTakeTurnsUnlessOneIsSlow(t *testing.T) {
	inWorld(t, func(t *testing.T, _ *world) {
		turns := newTurns()
		for _, c := range []struct {
			first, second statement
			takes, want   time.Duration
		}{
			{registerPeer, readRows, time.Millisecond, time.Millisecond},
			{registerPeer, readRows, time.Minute, urgentTurn},
			{readRows, registerPeer, punctual, punctual},
			{appendRow, appendRow, time.Millisecond, 0},
		} {
			began := time.Now()
			time.AfterFunc(c.takes, turns.take(t.Context(), c.first))
			turns.take(t.Context(), c.second)()
			if waited := time.Since(began); waited != c.want {
				t.Errorf("%+v: the second statement waits for %v", c, waited)
			}
			time.Sleep(time.Hour)
		}
	})
}
