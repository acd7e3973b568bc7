package rotation

// This file tests sessions that refresh so quickly that their tokens cannot become the newest.

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// maxRecords returns how many records the session may take.
func (w *world) maxRecords() int {
	const dozen = 12
	if w.dating == undeclaredIat || w.skew() > grace {
		return dozen + 2 // A young token can pass for an old one.
	}
	return dozen
}

// newPunctualWorld returns a world whose clocks agree.
func newPunctualWorld(t *testing.T, d dating, retry bool) *world {
	w := newWorld(t, 1, d)
	w.retry = retry
	w.agreeOnTime()
	return w
}

// eachApplication runs test for each way to set a new iat, with and without RetryUntilUsed.
func eachApplication(t *testing.T, test func(*testing.T, func() *world)) {
	for _, d := range []dating{freshIat, backdatedIat, undeclaredIat} {
		for _, retry := range []bool{false, true} {
			if retry && d == undeclaredIat {
				continue // RetryUntilUsed needs IssuedAtOffset.
			}
			t.Run(fmt.Sprint(d, ", RetryUntilUsed ", retry), func(t *testing.T) {
				test(t, func() *world { return newPunctualWorld(t, d, retry) })
			})
		}
	}
}

// refreshEvery refreshes at a steady pace and at any replicas, and returns the token that the client then holds.
func (w *world) refreshEvery(pace time.Duration, times int, held *Token) *Token {
	for range times {
		w.wait(pace)
		held = w.honestRefresh(w.anyReplica(), held, fmt.Sprint("a refresh after ", pace))
	}
	w.deliver(len(w.inFlight))
	return held
}

// useUpQuickRecords returns the token of a session whose further quick uses get no records of their own.
func (w *world) useUpQuickRecords() *Token {
	return w.refreshEvery(time.Second, maxQuickRecords+1, w.mint(w.replicas[0]))
}

func TestOnlyReplaysFromTheLastMinutePass(t *testing.T) {
	eachApplication(t, func(t *testing.T, newWorld func() *world) {
		for pace := 500 * time.Millisecond; pace < 70*time.Second; pace += 500 * time.Millisecond {
			w := newWorld()
			w.refreshEvery(pace, int(3*time.Minute/pace)+maxQuickRecords, w.useUpQuickRecords())
			r := w.replicas[0]
			if len(r.list) > w.maxRecords() {
				t.Errorf("a session that refreshes every %v takes %d records", pace, len(r.list))
			}

			for _, used := range w.used {
				since := w.sinceUse(r, used)
				if since > 70*time.Second && !w.plan(r, used).IsReplay {
					t.Fatalf("at a pace of %v, a token can be replayed %v after its use", pace, since)
				}
				if since > 90*time.Second && !used.IsRetired(r.list) {
					t.Fatalf("at a pace of %v, a token passes a check %v after its use", pace, since)
				}
			}

			w.wait(time.Hour)
			for _, used := range w.used {
				beforeLastUse := w.sinceUse(r, used) - time.Hour
				if beforeLastUse > 45*time.Second && !w.plan(r, used).IsReplay {
					t.Fatalf("at a pace of %v, a token passes that was used %v before the last", pace, beforeLastUse)
				}
			}
		}
	})
}

func TestAPaceOf50SecondsTakesTwoRecordsAndMissesNoReplay(t *testing.T) {
	eachApplication(t, func(t *testing.T, newWorld func() *world) {
		w := newWorld()
		w.refreshEvery(50*time.Second, 30, w.mint(w.replicas[0]))
		w.wait(grace + time.Second)
		w.checkReplays()
		if records := len(w.replicas[0].list); records != 2 {
			t.Errorf("the session takes %d records", records)
		}
	})
}

func TestALoopTakesFewRecords(t *testing.T) {
	eachApplication(t, func(t *testing.T, newWorld func() *world) {
		w := newWorld()
		held := w.mint(w.replicas[0])
		for range 5 {
			held = w.refreshEvery(0, 500, held)
			w.wait(time.Hour)
		}
		if records := len(w.replicas[0].list); records > w.maxRecords() {
			t.Errorf("the session takes %d records", records)
		}
	})
}

func TestALoopThatOutrunsTheRecordsTakesFewAtEachReplica(t *testing.T) {
	w := newPunctualWorld(t, freshIat, false)
	held := w.mint(w.replicas[0])
	for range 500 {
		held = w.honestRefresh(w.anyReplica(), held, "a refresh")
	}
	w.wait(0)
	if records := len(w.replicas[0].list); records > len(w.replicas)*w.maxRecords() {
		t.Errorf("the session takes %d records", records)
	}
}

func TestASessionThatSlowsDownLeavesItsQuickUsesBehind(t *testing.T) {
	eachApplication(t, func(t *testing.T, newWorld func() *world) {
		w := newWorld()
		held := w.refreshEvery(time.Second, 100, w.useUpQuickRecords())
		quickUses := slices.Clone(w.used)
		next := w.refreshEvery(2*time.Minute, 1, held)
		if !held.IsRetired(w.replicas[0].list) {
			t.Error("the token that was held for long is not retired")
		}
		for i, used := range quickUses {
			if !w.plan(w.replicas[0], used).IsReplay {
				t.Errorf("token %d of %d passes", i, len(quickUses))
			}
		}
		w.refreshEvery(0, 1, next)
	})
}

func TestASlowTabPassesAmongSamples(t *testing.T) {
	eachApplication(t, func(t *testing.T, newWorld func() *world) {
		for _, heldFor := range []time.Duration{5 * time.Second, 35 * time.Second, 45 * time.Second, time.Hour} {
			w := newWorld()
			repeated := w.refreshEvery(time.Second, 100, w.useUpQuickRecords())
			held := w.refreshEvery(heldFor, 1, repeated)
			for range 10 {
				held = w.refreshEvery(time.Second, 1, held)
				if w.plan(w.replicas[0], repeated).IsReplay {
					t.Fatalf("a token that was held for %v cannot be repeated %v after its use",
						heldFor, w.sinceUse(w.replicas[0], repeated))
				}
			}
		}
	})
}

// The replica has not heard of the first use, so only the successor's sample tells it of the repeated token.
func TestASlowTabPassesBeforeItsSuccessorsSampleHasAged(t *testing.T) {
	w := newPunctualWorld(t, freshIat, false)
	here, lagging := w.replicas[0], w.replicas[1]
	repeated := w.useUpQuickRecords()
	w.wait(35 * time.Second)
	successor := w.honestRefresh(here, repeated, "a first use")
	w.honestRefresh(lagging, successor, "an immediate refresh")
	w.honestRefresh(lagging, repeated, "a slow tab")
}

// An issuer whose clock is behind makes a session's tokens look older than they are, so that one can be too close to
// the newest to replace it.
func TestARepeatOfATokenCloseToTheNewestIsNoSecondChain(t *testing.T) {
	w := newPunctualWorld(t, freshIat, true)
	r := w.replicas[0]
	issuer := &replica{ahead: -25 * time.Second}
	w.useUpQuickRecords()

	w.wait(30 * time.Second)
	first := w.mint(issuer)
	w.wait(20 * time.Second)
	w.honestRefresh(r, first, "the first refresh")
	second := w.mint(issuer)
	w.wait(time.Hour)
	w.honestRefresh(r, second, "the second refresh")
	w.wait(time.Hour)
	w.honestRefresh(r, second, "a retry")
}

func TestACopiedIatKeepsItsRecordsAtAnyPace(t *testing.T) {
	for _, retry := range []bool{false, true} {
		for _, pause := range []time.Duration{time.Second, time.Hour} {
			w := newPunctualWorld(t, copiedIat, retry)
			held := w.refreshEvery(time.Second, 20, w.useUpQuickRecords())

			held = w.refreshEvery(pause, 2, held)
			held = w.refreshEvery(time.Second, 100, held)

			w.refreshEvery(time.Second, 1, held)
			if !held.IsRetired(w.replicas[0].list) {
				t.Error("the token is not retired, and no later iat will retire it")
			}
		}
	}
}

// Some of the sessions begin with the records of an earlier release.
func TestQuickClientsStay(t *testing.T) {
	eachSeed(t, *seeds/4, func(t *testing.T, seed uint64) {
		w := newWorld(t, seed, freshIat, freshIat, copiedIat, backdatedIat, undeclaredIat)
		w.reorders = w.IntN(2) == 0
		old := pick(w, thisRelease, release06, release06, release05)
		w.setAll(old)
		if old == release06 && w.dating == undeclaredIat && w.skew() > grace {
			w.agreeOnTime() // That release needs IssuedAtOffset if clocks differ this much.
		}
		slowest := pick(w, time.Second, 15*time.Second, 45*time.Second, 2*time.Minute)

		held := w.mint(w.anyReplica())
		upgradeAt := w.IntN(30)
		for step := range 60 {
			w.wait(pick(w, 0, w.upTo(slowest), w.upTo(slowest), slowest))
			if step == upgradeAt {
				w.setAll(thisRelease)
			}
			if held.IsRetired(w.replicas[0].list) {
				t.Fatal("an unused token is retired")
			}
			if old == thisRelease && step%20 == 19 {
				w.checkReplays()
			}
			held = w.honestStep(held)
		}

		hasOrder := old == thisRelease && w.dating != copiedIat
		if records := len(w.replicas[0].list); hasOrder && records > w.maxRecords() {
			t.Errorf("the session takes %d records: iat %s, RetryUntilUsed %t", records, w.dating, w.retry)
		}
	})
}
