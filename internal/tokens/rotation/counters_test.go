package rotation

import (
	"testing"
	"time"

	"rescind"
)

// Stored counters must keep their meaning.
func TestLayoutOfTheCounters(t *testing.T) {
	token := newest{iat: 0x6b49d200 * time.Second, fingerprint: 0xabcdef1, generation: 2}
	if got := token.encode(); got != 0x1ad2_7480_2af3_7bc6 || decodeNewest(got) != token {
		t.Errorf("newest is stored as %#x, and read as %+v", got, decodeNewest(got))
	}
	times := uses{first: 0x1a3185c5000, last: 0x1a3185c5005, generation: 3}
	if got := times.encode(); got != 0x1a31_85c5_0050_0017 || decodeUses(got) != times {
		t.Errorf("uses is stored as %#x, and read as %+v", got, decodeUses(got))
	}
	for stored, q := range map[rescind.Counter]quick{
		3:                     {records: 3},
		0x1ad2_7481_4000_0005: {records: 8, sample: sample{used: 0x6b49d205 * 1000, iat: 0x6b49d200 * time.Second}},
	} {
		if got := q.encode(); got != stored || decodeQuick(got) != q {
			t.Errorf("quick is stored as %#x, and read as %+v", got, decodeQuick(got))
		}
	}
}

// A rotation's two records travel separately. The first must already retire the token before.
func TestReplayBetweenTheRecordsOfARotation(t *testing.T) {
	w := newWorld(t, 1, freshIat)
	here, there := w.replicas[0], w.replicas[1]
	first := w.mint(here)
	w.wait(time.Hour)
	second := w.refresh(here, first)
	w.wait(time.Hour)
	w.refresh(here, second)
	w.deliver(len(w.replicas))
	if !w.plan(there, first).IsReplay {
		t.Error("the earlier token passes")
	}
}

func TestIsRetiredDoesNotAllocate(t *testing.T) {
	w := newWorld(t, 1, freshIat)
	r := w.replicas[0]
	used := w.mint(r)
	w.wait(time.Hour)
	w.refresh(r, used)
	if allocs := testing.AllocsPerRun(10, func() { used.IsRetired(r.list) }); allocs != 0 {
		t.Errorf("IsRetired allocates %v times", allocs)
	}
}

// advancing is a counter that moves on after some lookups, as during a concurrent rotation.
type advancing struct {
	lookups     int
	from, later rescind.Counter
}

func (a *advancing) Check(t rescind.Token) rescind.Verdict {
	value := a.from
	if a.lookups--; a.lookups < 0 {
		value = a.later
	}
	if t.IssuedAt <= value.IssuedBefore() {
		return rescind.Revoked
	}
	return rescind.Valid
}

func TestAConcurrentRotationMixesNoValues(t *testing.T) {
	from, later := newest{iat: 1000 * time.Second, fingerprint: 5}, newest{iat: 2000 * time.Second, fingerprint: 9}
	token := &Token{Issuers: []string{"app"}, Sessions: []string{"session"}}
	for lookups := range 70 {
		if got := token.readSession(&advancing{lookups, from.encode(), later.encode()}).newest; got != from && got != later {
			t.Errorf("after %d lookups, the counter is read as %+v", lookups, got)
		}
	}
}

func TestReplayAfterASuccessorWasUsedAtALaggingReplica(t *testing.T) {
	w := newWorld(t, 1, freshIat)
	w.retry = true
	here, lagging := w.replicas[0], w.replicas[1]
	here.ahead, lagging.ahead = 0, 0
	first := w.mint(here)
	w.wait(time.Hour)
	second := w.refresh(here, first)
	w.now = w.now.Add(2 * time.Second)
	third := w.refresh(lagging, second)
	w.wait(10 * time.Minute)
	if !w.plan(here, first).IsReplay || w.plan(here, second).IsReplay || w.plan(here, third).IsReplay {
		t.Error("the first token must be the only replay")
	}
}

func TestASlowTabPassesWhenTheIssuersClockIsBehind(t *testing.T) {
	w := newPunctualWorld(t, freshIat, true)
	r := w.replicas[0]
	issuer := &replica{ahead: -rescind.MaxClockSkew}
	first := w.mint(issuer)
	w.wait(time.Hour)
	w.honestRefresh(r, first, "a first use")
	second := w.mint(issuer)
	w.wait(grace / 2)
	w.honestRefresh(r, second, "the next refresh")
	w.wait(grace / 2)
	w.honestRefresh(r, first, "a slow tab")
}

func TestASessionStartsNoCountersBesideOldNodes(t *testing.T) {
	w := newPunctualWorld(t, freshIat, false)
	r := w.replicas[0]
	held := w.mint(r)
	w.wait(time.Hour)
	plan := held.Plan(r.list, Options{Now: w.clock(r), Grace: grace})
	if plan.Retire.Counter != 0 || len(plan.Before) != 0 || plan.Advice != adviceNoCounters {
		t.Errorf("the plan is %+v", plan)
	}
}
