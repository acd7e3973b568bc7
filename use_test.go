package rescind_test

import (
	"testing"
	"time"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// A use covers its token for good, is not a time, and two of them differ.
func TestUseCoversItsToken(t *testing.T) {
	now := rescind.MillisOf(time.Now())
	digest := recordfmt.MakeDigest(rescind.ScopeJTI, 1, 2)
	use := rescind.Use{At: now, Node: recordfmt.NodeOf(0xfedcba9876543210)}
	r := rescind.Record{Digest: digest, IssuedBefore: use.IssuedBefore()}
	if got, ok := r.Use(); !ok || got != use {
		t.Errorf("%+v became %+v", use, got)
	}
	if !r.Covers(now.Add(rescind.MaxLifetimeLimit)) || r.IssuedBefore >= rescind.Ever || !r.IssuedBefore.Time().IsZero() {
		t.Errorf("%d does not cover its token for good, or passes for a time", r.IssuedBefore)
	}
	for _, other := range []rescind.Use{{now, use.Node + 1}, {now + 1, use.Node}} {
		if other.IssuedBefore() == r.IssuedBefore {
			t.Errorf("%+v and %+v look the same", use, other)
		}
	}
	for _, at := range []rescind.Millis{0, -5, rescind.Ever, 1 << 42} {
		extreme := rescind.Record{Digest: digest, IssuedBefore: rescind.Use{At: at, Node: 1<<21 - 1}.IssuedBefore()}
		if _, ok := extreme.Use(); !ok {
			t.Errorf("a clock at %d makes no use", at)
		}
	}
}

func TestRevocationsAreNoUses(t *testing.T) {
	for _, before := range []rescind.Millis{0, rescind.MillisOf(time.Now()), rescind.Ever} {
		if _, ok := (rescind.Record{Digest: recordfmt.MakeDigest(rescind.ScopeJTI, 1, 2), IssuedBefore: before}).Use(); ok {
			t.Errorf("%d passes for a use", before)
		}
	}
	if _, ok := (rescind.Record{
		Digest:       recordfmt.MakeDigest(rescind.ScopeSub, 1, 2),
		IssuedBefore: rescind.Use{At: rescind.MillisOf(time.Now())}.IssuedBefore(),
	}).Use(); ok {
		t.Error("a subject can be used")
	}
}

func TestModeIsReadAsWritten(t *testing.T) {
	for _, m := range []rescind.Mode{rescind.Available, rescind.Strict} {
		if got, err := rescind.ParseMode(m.String()); err != nil || got != m {
			t.Errorf("%v read as %v: %v", m, got, err)
		}
	}
	for _, s := range []string{"", "rescind.Strict", "mode(?)"} {
		if _, err := rescind.ParseMode(s); err == nil {
			t.Errorf("%q is accepted", s)
		}
	}
}
