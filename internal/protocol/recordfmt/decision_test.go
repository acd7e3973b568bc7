package recordfmt

import (
	"math/rand/v2"
	"testing"
	"time"

	"rescind"
)

const noon = rescind.Millis(1_798_286_400_000) // 2026-12-26T12:00:00Z

var alice = MakeDigest(rescind.ScopeSub, 0xa11ce, 0x1234_5678_9abc_def0)

// The values are part of the stored format, and docs/server/backends.md#read-the-feed describes them to other
// languages.
func TestStoredForm(t *testing.T) {
	const stamp = noon + 123
	for _, c := range []struct {
		kind            DecisionKind
		asked, end      rescind.Millis
		code, issuerBit uint32
	}{
		{LiftUnknown, stamp, stamp, 0, 2},
		{Lift, stamp + 30*second, stamp + 30*second, 62_768, 1},
		{Suspend, noon + 60*minute, noon + 60*minute, 69_136, 1},
		{Suspend, stamp + 14*day, noon + 14*day + second, 1_275_137, 1},
		{Suspend, stamp + 30*day, noon + 30*day + minute, 1_318_339, 1},
		{Suspend, stamp + 400*day, noon + 400*day + 15*minute, 1_840_581, 1},
		{Suspend, stamp + MaxDecisionSpan, stamp + MaxDecisionSpan, 1_977_862, 1},
	} {
		r := Decision{alice, c.kind, stamp, c.asked}.Record()
		if r.IssuedBefore != stamp<<21|rescind.Millis(c.code) || r.Digest != alice.OfIssuer(alice.Issuer()^c.issuerBit) {
			t.Errorf("%+v is stored as %v with code %d", c, r.Digest, r.IssuedBefore&(1<<21-1))
		}
		if got, want := DecisionOf(r), (Decision{alice, c.kind, stamp, c.end}); got != want {
			t.Errorf("read %+v, want %+v", got, want)
		}
		if _, err := Decode(r.Append(nil)); err != nil {
			t.Errorf("a node would reject the record: %v", err)
		}
	}
	for _, cutoff := range []rescind.Millis{0, noon, rescind.Ever} {
		if IsDecision(rescind.Record{Digest: alice, IssuedBefore: cutoff}) {
			t.Errorf("a revocation up to %d counts as a decision", cutoff)
		}
	}
}

func TestLaterDecisionWinsAndOutlasts(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	random := func(stamp rescind.Millis) Decision {
		if rng.IntN(3) == 0 {
			return Decision{alice, Lift, stamp, stamp + rescind.Millis(rng.Int64N(30*second))}
		}
		return Decision{alice, Suspend, stamp, stamp + MaxDecisionSpan>>rng.IntN(40)}
	}
	for range 10_000 {
		earlier := random(noon + rescind.Millis(rng.Int64N(int64(MaxDecisionSpan))))
		later := random(earlier.Stamp + 1 + MaxDecisionSpan>>rng.IntN(40))
		joined := earlier.Record().Join(later.Record())
		if joined != later.Record() || joined != later.Record().Join(earlier.Record()) {
			t.Fatalf("%+v and %+v join to %+v", earlier, later, DecisionOf(joined))
		}
		if end := DecisionOf(joined).End; end < later.End || end >= later.End+15*minute {
			t.Fatalf("%+v ends at %d", later, end)
		}
		if lastToken := DecisionOf(earlier.Record()).End.Add(rescind.MaxLifetimeLimit); joined.ExpiresAt < lastToken {
			t.Fatalf("%+v expires while %+v still refuses tokens", later, earlier)
		}
	}
}

func TestResolve(t *testing.T) {
	lift := Decision{alice, LiftUnknown, noon, noon}
	for name, c := range map[string]struct {
		main      Decision
		end       rescind.Millis
		suspended bool
	}{
		"never suspended":       {Decision{}, 0, false},
		"suspension in transit": {Decision{alice, Suspend, noon - 1, noon + day}, noon, false},
		"suspension has ended":  {Decision{alice, Suspend, noon - day, noon - minute}, noon - minute, false},
		"lifted before":         {Decision{alice, Lift, noon - day, noon - day}, noon - day, false},
		"suspended afterwards":  {Decision{alice, Suspend, noon + 1, noon + day}, noon + day, true},
		"suspended at once":     {Decision{alice, Suspend, noon, noon + day}, noon + day, true},
	} {
		if d := ResolveDecision(c.main, lift); d.End != c.end || d.SuspendsAt(noon.Add(time.Second)) != c.suspended {
			t.Errorf("%s: %+v", name, d)
		}
	}
}

func TestStampExceedsTheHeldOne(t *testing.T) {
	held := Decision{alice, Suspend, noon + 5*second, noon + day} // from a node whose clock is ahead
	next := held.Next(Decision{alice, Lift, noon, noon}.After(held.Stamp), noon)
	if want := (Decision{alice, Lift, held.Stamp + 1, held.Stamp + 1}); next != want {
		t.Errorf("got %+v, want %+v", next, want)
	}
}
