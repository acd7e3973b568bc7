package stream_test

import (
	"testing"
	"time"

	"rescind"
	"rescind/follow/stream"
	"rescind/internal/protocol/freshness"
	"rescind/internal/protocol/lease"
)

// twoReplicas starts followers of the first parent. Their one address then leads to both parents.
func (f *fleet) twoReplicas(followers int, choose func(int) int) (sick, healthy *parent) {
	sick, healthy = f.startParent("sick"), f.startParent("healthy")
	b := f.newBalancer(sick)
	f.startFollowers(followers, b)
	b.lead(choose, sick, healthy)
	return sick, healthy
}

// oneReplica starts one parent, and one follower.
func (f *fleet) oneReplica() (*parent, *balancer) {
	p := f.startParent("only")
	b := f.newBalancer(p)
	f.startFollowers(1, b)
	return p, b
}

var faults = map[string]func(*parent){
	"hangs":     (*parent).hang,
	"is killed": (*parent).kill,
	"is killed, and new connections hang": func(p *parent) {
		p.hang()
		p.reset()
	},
}

func TestNoTokenPassesDuringAMove(t *testing.T) {
	for name, fault := range faults {
		t.Run(name+", and the first ten dials lead to it", func(t *testing.T) {
			inFleet(t, func(f *fleet) {
				sick, healthy := f.twoReplicas(1, inTurn(10))
				fault(sick)
				f.wantNoneToPass(3 * time.Second)
				f.wantAll(healthy, nil)
			})
		})
		t.Run(name+", behind a round robin", func(t *testing.T) {
			inFleet(t, func(f *fleet) {
				sick, healthy := f.twoReplicas(5, inTurn(1))
				fault(sick)
				f.wantNoneToPass(3 * time.Second)
				f.wantAll(healthy, nil)
				if f.snapshots.Load() > 0 {
					f.t.Errorf("%d snapshots were sent", f.snapshots.Load())
				}
			})
		})
		t.Run(name+", among several addresses", func(t *testing.T) {
			inFleet(t, func(f *fleet) {
				sick, healthy := f.startParent("sick"), f.startParent("healthy")
				last := f.newBalancer(sick)
				f.startFollowers(3, f.newBalancer(sick), f.newBalancer(sick), f.newBalancer(sick), last)
				last.lead(f.atRandom, healthy)
				fault(sick)
				f.wantNoneToPass(3 * time.Second)
				f.wantAll(healthy, nil)
			})
		})
	}
}

func TestNoTokenPassesWhenReplicasHangInTurn(t *testing.T) {
	inFleet(t, func(f *fleet) {
		sick, healthy := f.twoReplicas(2, inTurn(3))
		for range 6 {
			sick.hang()
			f.wantNoneToPass(4 * time.Second)
			f.wantAll(healthy, nil)
			sick.resume()
			sick, healthy = healthy, sick
		}
	})
}

// The follower's first choice hangs between its Offer and its Welcome.
func TestNoTokenPassesIfTheNextParentHangsToo(t *testing.T) {
	inFleet(t, func(f *fleet) {
		first, b := f.oneReplica()
		second, third := f.startParent("second"), f.startParent("third")
		b.lead(inTurn(1), second, third)
		first.kill()
		time.AfterFunc(4500*time.Microsecond, second.hang)
		f.wantNoneToPass(3 * time.Second)
		f.wantAll(third, nil)
	})
}

func TestMovePassesOverWorseParents(t *testing.T) {
	inFleet(t, func(f *fleet) {
		first, b := f.oneReplica()
		starting := f.startParent("starting", func(p *parent) { p.isStarting = true })
		late, healthy := f.startParent("late"), f.startParent("healthy")
		late.lacksDatabase.Store(true)
		b.lead(inTurn(1), starting, late, healthy)
		first.hang()
		f.wantNoneToPass(3 * time.Second)
		f.wantAll(healthy, nil)
	})
}

// Connections end in every rollout, and when they reach follow.max-age.
func TestFollowerDoesNotReturnToAReplicaWithoutDatabase(t *testing.T) {
	inFleet(t, func(f *fleet) {
		healthy, b := f.oneReplica()
		sick := f.startParent("sick")
		sick.lacksDatabase.Store(true)
		f.wantNoneToPass(4 * time.Second)

		b.lead(inTurn(4), sick, healthy)
		healthy.reset()
		f.wantNoneToPass(2 * time.Second)
		f.wantAll(healthy, nil)
		if f.snapshots.Load() > 0 {
			f.t.Errorf("%d snapshots were sent", f.snapshots.Load())
		}
	})
}

func TestPauseOfTheOnlyParentLetsNoTokenPass(t *testing.T) {
	inFleet(t, func(f *fleet) {
		p, _ := f.oneReplica()
		p.hang()
		time.AfterFunc(time.Second, p.resume)
		f.wantNoneToPass(3 * time.Second)
		f.wantAll(p, nil)
	})
}

func TestChecksWaitOnceForAParentThatIsGone(t *testing.T) {
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			inFleet(t, func(f *fleet) {
				p, _ := f.oneReplica()
				fault(p)
				token := f.logOut()

				began := time.Now()
				f.check(token, rescind.Valid)
				f.check(token, rescind.Valid)
				if waited := time.Since(began); waited < freshness.MaxWait || waited > lease.MoveWait {
					f.t.Errorf("two checks have waited for %v", waited)
				}
				f.wantAll(p, lease.ErrOverdue)
			})
		})
	}
}

func TestFollowersLeaveAReplicaWithoutDatabase(t *testing.T) {
	inFleet(t, func(f *fleet) {
		sick, healthy := f.twoReplicas(2, inTurn(6))
		sick.lacksDatabase.Store(true)
		time.Sleep(2900 * time.Millisecond)
		if f.dials.Load() > 0 {
			f.t.Error("followers dial before their parent has been late for 3 s")
		}
		time.Sleep(4 * time.Second)
		f.wantAll(healthy, nil)
	})
}

func TestFollowerFindsTheOneHealthyReplicaOfThree(t *testing.T) {
	inFleet(t, func(f *fleet) {
		first, second, healthy := f.startParent("first"), f.startParent("second"), f.startParent("healthy")
		b := f.newBalancer(first)
		f.startFollowers(1, b)
		b.lead(inTurn(4), first, second, healthy)
		first.lacksDatabase.Store(true)
		second.lacksDatabase.Store(true)
		time.Sleep(7 * time.Second)
		f.wantAll(healthy, nil)
	})
}

// This parent is never late for 3 s in a row. A follower begins its search after a random pause, which may outlast one
// flap. Most followers leave by the third flap, and a few need three times as many.
func TestFollowersLeaveAFlappingReplica(t *testing.T) {
	inFleet(t, func(f *fleet) {
		sick, healthy := f.twoReplicas(2, inTurn(1))
		for range 20 {
			sick.lacksDatabase.Store(true)
			time.Sleep(time.Second)
			sick.lacksDatabase.Store(false)
			time.Sleep(4 * time.Second)
		}
		f.wantAll(healthy, nil)
	})
}

func TestNewFollowerIsNotReadyAtAReplicaWithoutDatabase(t *testing.T) {
	inFleet(t, func(f *fleet) {
		sick, healthy := f.startParent("sick"), f.startParent("healthy")
		time.Sleep(time.Second)
		sick.lacksDatabase.Store(true)
		token := f.logOut()
		time.Sleep(time.Minute)

		b := f.newBalancer()
		b.lead(inTurn(5), sick, healthy)
		if verdict := f.open(b).Check(token); verdict != rescind.Revoked {
			f.t.Errorf("the first check says %v", verdict)
		}
	})
}

func TestOutageOfTheDatabaseCostsFewDialsAndNoSnapshot(t *testing.T) {
	const followers, outage = 10, 20 * time.Second
	for name, c := range map[string]struct{ replicas, addresses int }{
		"one replica":    {replicas: 1, addresses: 1},
		"two replicas":   {replicas: 2, addresses: 1},
		"many addresses": {replicas: 6, addresses: 6},
	} {
		t.Run(name, func(t *testing.T) {
			inFleet(t, func(f *fleet) {
				for i := range c.replicas {
					f.startParent(string(rune('a' + i)))
				}
				var all []*balancer
				for i := range c.addresses {
					each := c.replicas / c.addresses
					all = append(all, f.newBalancer(f.parents[i*each:][:each]...))
				}
				f.startFollowers(followers, all...)

				for _, p := range f.parents {
					p.lacksDatabase.Store(true)
				}
				time.Sleep(outage)
				perSecond := float64(f.dials.Load()) / outage.Seconds() * 200 / followers
				f.t.Logf("200 followers would make %.0f connections a second", perSecond)
				if perSecond >= 100 || f.snapshots.Load() > 0 {
					f.t.Errorf("that is too many, or %d snapshots are", f.snapshots.Load())
				}
			})
		})
	}
}

func TestLostDatabaseAfterAnOutageIsSearchedQuicklyAgain(t *testing.T) {
	inFleet(t, func(f *fleet) {
		sick, healthy := f.startParent("sick"), f.startParent("healthy")
		b := f.newBalancer(sick)
		f.startFollowers(1, b)
		sick.lacksDatabase.Store(true)
		time.Sleep(10 * time.Second)
		sick.lacksDatabase.Store(false)
		time.Sleep(6 * time.Second)

		b.lead(inTurn(8), sick, healthy)
		sick.lacksDatabase.Store(true)
		time.Sleep(7 * time.Second)
		f.wantAll(healthy, nil)
	})
}

func TestFollowersStayWhenAnOutageEnds(t *testing.T) {
	inFleet(t, func(f *fleet) {
		first, second := f.twoReplicas(4, inTurn(1))
		first.lacksDatabase.Store(true)
		second.lacksDatabase.Store(true)
		time.Sleep(2200 * time.Millisecond) // The promise returns after over 3 s.
		first.lacksDatabase.Store(false)
		second.lacksDatabase.Store(false)
		time.Sleep(5 * time.Second)
		f.wantAll(first, nil)
	})
}

func TestHealthyFollowerNeverDials(t *testing.T) {
	inFleet(t, func(f *fleet) {
		sick, _ := f.twoReplicas(1, f.atRandom)
		time.Sleep(time.Minute)
		f.wantAll(sick, nil)
		if f.dials.Load() > 0 {
			f.t.Errorf("it has dialled %d times", f.dials.Load())
		}
	})
}

func TestFollowerLeavesARelayForAMemberWithLeases(t *testing.T) {
	inFleet(t, func(f *fleet) {
		relay, member := f.startParent("relay", func(p *parent) { p.isRelay = true }), f.startParent("member")
		second := f.newBalancer(relay)
		f.startFollowers(1, f.newBalancer(relay), second)
		f.wantAll(relay, lease.ErrNotOffered)

		second.lead(f.atRandom, member)
		time.Sleep(7 * time.Second)
		f.wantAll(member, nil)
	})
}

func TestFollowerLeavesASlowLinkOnlyForAFasterOne(t *testing.T) {
	for oneWay, promise := range map[time.Duration]error{
		200 * time.Millisecond: nil, // Checks wait for each lease.
		500 * time.Millisecond: lease.ErrOverdue,
	} {
		t.Run(oneWay.String(), func(t *testing.T) {
			inFleet(t, func(f *fleet) {
				slow, b := f.oneReplica()
				other := f.startParent("other")
				other.delay.Store(int64(oneWay))
				slow.delay.Store(int64(oneWay))
				b.lead(f.atRandom, other)
				time.Sleep(3 * time.Second)

				for range 50 { // The follower is idle.
					time.Sleep(130 * time.Millisecond)
					f.wantAll(slow, promise)
				}
				other.delay.Store(int64(time.Millisecond))
				time.Sleep(15 * time.Second)
				f.wantAll(other, nil)
			})
		})
	}
}

func TestLogIsTrueAfterEachOfSeveralFaults(t *testing.T) {
	inFleet(t, func(f *fleet) {
		p, _ := f.oneReplica()
		for range 3 {
			p.lacksDatabase.Store(true)
			time.Sleep(freshness.Window)
			f.wantAll(p, lease.ErrLate)

			p.lacksDatabase.Store(false)
			time.Sleep(1500 * time.Millisecond)
			f.wantAll(p, nil)

			p.hang()
			time.Sleep(3 * time.Second)
			f.wantAll(p, lease.ErrOverdue)

			p.resume()
			time.Sleep(1500 * time.Millisecond)
			f.wantAll(p, nil)
		}
	})
}

func hasAnotherList(p *parent) { p.list = 2 }

func TestFollowerIsUnreadyWhileParentsShowAnotherList(t *testing.T) {
	for name, fault := range faults {
		t.Run("the old parent "+name, func(t *testing.T) {
			inFleet(t, func(f *fleet) {
				old, b := f.oneReplica()
				known := f.logOut()
				b.lead(f.atRandom, f.startParent("rebuilt", hasAnotherList))
				fault(old)

				s := f.followers[0]
				verdict := s.Check(f.logOut())
				if verdict != rescind.Unknown || s.Check(known) != rescind.Revoked {
					f.t.Errorf("a missed logout gives %v, and a known one %v", verdict, s.Check(known))
				}
				if status := s.Status(); status.Ready || !status.Orphaned || s.Promise() == nil || s.logPromises() {
					f.t.Errorf("the promise is %v, and the status %+v", s.Promise(), status)
				}

				restored := f.startParent("restored")
				b.lead(f.atRandom, restored)
				time.Sleep(2 * time.Second)
				f.wantAll(restored, nil)
				f.wantNoneToPass(time.Second)
			})
		})
	}
}

func TestAnotherListAmongTheParentsCostsNoCheck(t *testing.T) {
	inFleet(t, func(f *fleet) {
		old, b := f.oneReplica()
		own := f.startParent("own")
		b.lead(inTurn(4), f.startParent("other", hasAnotherList), own)
		old.kill()
		for range 300 {
			if !f.followers[0].Status().Ready {
				f.t.Fatal("the follower is unready")
			}
			time.Sleep(10 * time.Millisecond)
		}
		f.wantAll(own, nil)
	})
}

func TestServerWithAnotherKeyEndsOnlyThePromise(t *testing.T) {
	inFleet(t, func(f *fleet) {
		old, b := f.oneReplica()
		hasAnotherKey := func(p *parent) { p.keys = stream.DeriveKeys(make([]byte, 32), "other") }
		b.lead(f.atRandom, f.startParent("stranger", hasAnotherList, hasAnotherKey))
		old.kill()
		time.Sleep(5 * time.Second)
		f.wantAll(old, lease.ErrOverdue)
		if f.check(rescind.Token{}, rescind.Valid) != 1 {
			f.t.Error("the follower has stopped answering")
		}
	})
}
