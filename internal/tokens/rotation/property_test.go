package rotation

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"rescind"
)

var seeds = flag.Uint64("rotation.seeds", 400, "how many seeds the main property test runs; the others run fewer")

func eachSeed(t *testing.T, count uint64, test func(t *testing.T, seed uint64)) {
	for seed := range count {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { test(t, seed) }) {
			return
		}
	}
}

func TestHonestClientsStayAndReplaysAreCaught(t *testing.T) {
	eachSeed(t, *seeds, func(t *testing.T, seed uint64) {
		w := newWorld(t, seed, freshIat, freshIat, copiedIat, noIat, backdatedIat, undeclaredIat)
		w.reorders = w.IntN(2) == 0
		if isRollout := w.IntN(3) == 0; isRollout {
			w.setAll(release05)
		}
		held := w.mint(w.anyReplica())
		for range 12 {
			w.wait(pick(w, 0, w.upTo(time.Second), w.upTo(2*time.Minute), 15*time.Minute, w.upTo(24*time.Hour)))
			w.checkReplays()
			w.anyReplica().release = thisRelease
			if held.IsRetired(w.replicas[0].list) {
				t.Fatal("an unused token is retired")
			}
			held = w.honestStep(held)
		}
	})
}

// RetryUntilUsed misses these replays if some uses are stored without counters, as release 0.5 stores them.
func TestTheReplaysThatARolloutHides(t *testing.T) {
	w := newWorld(t, 1, freshIat)
	w.retry = true
	w.agreeOnTime()
	older, upgraded := w.replicas[0], w.replicas[1]
	older.ahead = time.Second
	older.release = release05
	wantPassing := func(want ...*Token) {
		t.Helper()
		w.wait(time.Hour)
		for i, used := range w.used {
			if passes := !w.plan(upgraded, used).IsReplay; passes != slices.Contains(want, used) {
				t.Errorf("token %d of %d passes: %t", i, len(w.used), passes)
			}
		}
	}

	first := w.mint(older)
	w.wait(time.Hour)
	second := w.honestRefresh(older, first, "the first refresh")
	w.wait(older.ahead)
	third := w.honestRefresh(upgraded, second, "a refresh in the same millisecond, by the two clocks")
	wantPassing(first, second)

	fourth := w.honestRefresh(upgraded, third, "the next refresh at an upgraded replica")
	wantPassing(third)

	fifth := w.honestRefresh(older, fourth, "a refresh that advances no counter")
	wantPassing(third)

	w.honestRefresh(upgraded, fifth, "the last refresh")
	wantPassing(fifth)
}

// Without gossip, a refresh may reach a replica before the records of the previous one.
func TestARetryPassesAfterAUseAtALaggingReplicaWithASlowClock(t *testing.T) {
	w := newWorld(t, 1, freshIat)
	w.retry = true
	w.agreeOnTime()
	fast, lagging := w.replicas[0], w.replicas[1]
	fast.ahead = 2 * time.Second

	first := w.mint(fast)
	w.now = w.now.Add(time.Hour).Truncate(time.Second).Add(500 * time.Millisecond)
	second := w.honestRefresh(fast, first, "the first refresh")
	w.honestRefresh(lagging, second, "the second refresh")
	w.wait(time.Hour)
	w.honestRefresh(fast, second, "a retry")
}

// Both tokens have an iat that is still in the future, so neither use can be dated by its replica's clock.
func TestAUseIsDatedAfterTheUseAtAnOlderRelease(t *testing.T) {
	w := newWorld(t, 1, copiedIat)
	w.retry = true
	fast, older, upgraded := w.replicas[0], w.replicas[1], w.replicas[2]
	w.agreeOnTime()
	fast.ahead = 20 * time.Second
	older.release = release05
	first := w.mint(fast)
	second := w.honestRefresh(older, first, "the first refresh")
	w.wait(time.Second)
	w.honestRefresh(upgraded, second, "the second refresh")
	w.wait(time.Hour)
	if !w.plan(upgraded, first).IsReplay || w.plan(upgraded, second).IsReplay {
		t.Error("the second token must be the only one that may be repeated")
	}
}

func TestAParallelTabPassesWhenOnlyTheNewestCounterHasArrived(t *testing.T) {
	w := newWorld(t, 1, copiedIat)
	w.retry = true
	here, there := w.replicas[0], w.replicas[1]
	here.ahead, there.ahead = 0, 0
	first := w.mint(here)
	w.wait(45 * time.Second)
	second := w.honestRefresh(here, first, "an early refresh")
	w.wait(10 * time.Minute)
	w.honestRefresh(here, second, "a first use")
	w.inFlight = w.inFlight[len(w.replicas):] // The record of the use's time is lost.
	w.deliver(len(w.inFlight))
	w.honestRefresh(there, second, "a parallel tab")
}

func TestASessionTakesTwoRecords(t *testing.T) {
	eachSeed(t, 100, func(t *testing.T, seed uint64) {
		w := newWorld(t, seed, freshIat, backdatedIat, undeclaredIat)
		held := w.mint(w.anyReplica())
		for range 30 {
			w.wait(time.Minute + rescind.MaxClockSkew + w.upTo(time.Hour))
			used := held
			held = w.honestRefresh(w.anyReplica(), used, "a first use")
			if w.deliver(w.IntN(len(w.inFlight) + 1)); w.isInGraceAtAll(used) {
				held = w.honestRefresh(w.anyReplica(), used, "a parallel tab")
			}
		}
		w.wait(0)
		if records := w.replicas[0].list; len(records) != 2 {
			t.Errorf("the session takes the records %q", slices.Collect(maps.Keys(records)))
		}
	})
}

// Under RetryUntilUsed, a thief's late repeat passes. The session must end once both parties have gone on refreshing.
func TestTwoChainsDoNotBothLive(t *testing.T) {
	eachSeed(t, 300, func(t *testing.T, seed uint64) {
		w := newWorld(t, seed, freshIat, backdatedIat)
		w.retry = true
		stolen := w.mint(w.anyReplica())
		w.wait(15 * time.Minute)
		type party struct {
			held      *Token
			every     time.Duration
			due       time.Time
			refreshes int
		}
		var parties [2]party
		for i, every := range []time.Duration{15 * time.Minute, pick(w, 15*time.Minute, 20*time.Second+w.upTo(time.Hour))} {
			parties[i] = party{held: w.honestRefresh(w.replicas[0], stolen, "a repeat"), every: every, due: w.now.Add(every)}
			w.wait(time.Second + pick(w, 0, w.upTo(time.Minute), w.upTo(10*time.Minute)))
		}
		for min(parties[0].refreshes, parties[1].refreshes) < 2 {
			p := &parties[0]
			if parties[1].due.Before(p.due) {
				p = &parties[1]
			}
			w.wait(max(p.due.Sub(w.now), 0))
			if p.held = w.refresh(w.anyReplica(), p.held); p.held == nil {
				return
			}
			p.due, p.refreshes = w.now.Add(p.every), p.refreshes+1
		}
		t.Errorf("both chains live: %+v", parties)
	})
}
