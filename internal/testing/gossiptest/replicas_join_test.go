package gossiptest

import (
	"fmt"
	"testing"
	"time"

	"rescind/gossip"
	"rescind/internal/protocol/survey"
)

// leaveBehind cuts off the first of three replicas. The second confirms a logout, and is then replaced, so that no
// running replica's own stream has that logout.
func (s script) leaveBehind(r []*replica) *logout {
	s.t.Helper()
	s.wallIn(rejecting, r[0])
	s.pause(nextLossAfter)
	missed := s.logOut(r[1], s.wall(r[1]))
	s.pause(time.Second)
	s.stop(r[1])
	s.after(3*time.Second, func() { s.succeed(r[1]) })
	s.pause(20 * time.Second)
	return missed
}

// mayCarryRecordsOf reports whether m may repair a lack of r's records.
func mayCarryRecordsOf(m gossip.Message, r *replica) bool {
	switch b := m.Body.(type) {
	case *gossip.StateReply, *gossip.Compare, *gossip.Supply:
		return true
	case *gossip.RangeReply:
		return b.Origin == r.origin
	}
	return false
}

// The partition has ended, but the stopped replica's records are slow to arrive. So the new replica gets its snapshot
// from the replica that was cut off.
func TestACopyOfAStaleListIsNotFresh(t *testing.T) {
	for _, meetsMajorityAfter := range []time.Duration{0, time.Second, 8 * time.Second} {
		t.Run(fmt.Sprint(meetsMajorityAfter), func(t *testing.T) {
			s, r := newScript(t, 3)
			missed := s.leaveBehind(r)
			s.seedList = append(s.seedList, "new")
			added := s.startAt("new")
			isBehind := func(o gossip.Origin) bool { return o == r[0].origin || o == added.origin }
			s.drops = func(to *replica, m gossip.Message) bool {
				return isBehind(to.origin) && !isBehind(m.From) && mayCarryRecordsOf(m, r[1])
			}
			if meetsMajorityAfter > 0 {
				s.walls["new"] = s.walls[r[0].address]
				s.record.backAt[added] = forGood
				s.pause(meetsMajorityAfter)
			}
			clear(s.walls)
			s.pause(2 * introducedWithin)

			s.drops = nil
			s.must(s.until(10*time.Second, func() bool { return s.serves(added) }))
			if !added.holds(missed) {
				t.Error("the new replica serves without the logout")
			}
		})
	}
}

// The replica that was cut off hears the majority again, but cannot ask for what it has missed. The new replica hears
// only that one, which reports that it has just seen all members.
func TestAReportOfTheMajorityMakesNoCopyFresh(t *testing.T) {
	s, r := newScript(t, 3)
	missed := s.leaveBehind(r)
	s.seedList = append(s.seedList, "new")
	s.wallIn(wall{stopsOut: true}, r[0])
	s.walls["new"] = s.walls[r[0].address]
	s.pause(3 * time.Second)
	added := s.startAt("new")
	s.drops = func(to *replica, m gossip.Message) bool { return to == added && m.From != r[0].origin }
	startedAt := s.now
	s.must(s.until(30*time.Second, func() bool { return isReady(added) }))
	if added.holds(missed) {
		t.Fatal("the new replica holds the logout, so the scenario shows nothing")
	}
	if stated, age := s.outOfTouch(added), s.now-startedAt; stated < age {
		t.Errorf("the new replica states a staleness of %v, but lacks a logout from over %v ago", stated, age)
	}

	s.drops = nil
	delete(s.walls, "new")
	s.record.backAt[added] = forGood
	s.must(s.recover())
}

// A replica that receives nothing cannot be asked for its records, so nobody may wait for them.
func TestRecordsThatOnlyADeafReplicaHoldsDelayNoStart(t *testing.T) {
	s, r := newScript(t, 5)
	s.drops = func(to *replica, m gossip.Message) bool {
		return m.From == r[1].origin && to != r[0] || to == r[0] && m.From != r[1].origin
	}
	s.record.lose(s.fleet, r[:2], forGood)
	s.logOut(r[1], s.wall(r[1]))
	s.pause(time.Second)
	s.vanish(r[1], forGood)
	s.pause(nextLossAfter)

	added := s.startAt(r[1].address)
	s.must(s.until(25*time.Second, func() bool { return s.serves(added) }))
}

// Two new replicas cannot tell a frozen holder from a lost machine. That is a stated limit, but one new replica alone,
// or a deployment that is not the first, gets no excuse for the holder's logouts.
func TestNewReplicasBesideAFrozenHolder(t *testing.T) {
	for name, tc := range map[string]struct {
		added                          int
		isFirstDeployment, wantsExcuse bool
	}{
		"two in the first deployment": {added: 2, isFirstDeployment: true, wantsExcuse: true},
		"one in the first deployment": {added: 1, isFirstDeployment: true},
		"two in a later deployment":   {added: 2},
	} {
		t.Run(name, func(t *testing.T) {
			s, r := newScript(t, 1)
			s.fixedSeeds, s.seedList = false, nil
			if tc.isFirstDeployment {
				s.emptyUntil = dawn.Add(time.Hour)
			}
			ended := s.logOut(r[0], s.wall(r[0]))
			s.pause(5 * time.Second)

			s.record.lose(s.fleet, r, 90*time.Second)
			r[0].thawsAt = s.now + 90*time.Second
			s.scaleUp(tc.added)
			s.must(s.wait(80 * time.Second))
			if isExcused := s.now < s.record.splitUntil; isExcused != tc.wantsExcuse {
				t.Errorf("the new replicas are excused: %v, want %v", isExcused, tc.wantsExcuse)
			}

			s.must(s.wait(10*time.Second + maxStaleness))
			if !all(s.replicas, func(q *replica) bool { return q.holds(ended) })() {
				t.Error("the lists have not merged")
			}
		})
	}
}

// The survivor is in no majority until a survey has shown the crash. The successor gets its first bound only then.
func TestTheSuccessorOfACrashedReplicaIsReadyOnlyWithABound(t *testing.T) {
	s, r := newScript(t, 2)
	s.fixedSeeds, s.seedList = false, nil
	s.pause(5 * time.Second)
	s.dnsLag = 5 * time.Second
	s.record.end(s.fleet, r[0], nextLossAfter)
	r[0].afterStop = survey.TimedOut
	s.kill(r[0])
	added := s.start()
	s.must(s.until(5*time.Second, func() bool { return isReady(added) }))
	if !s.serves(added) {
		t.Error("the successor is ready, but does not serve")
	}
}
