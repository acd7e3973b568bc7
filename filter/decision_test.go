package filter

import (
	"fmt"
	"testing"

	"rescind"
	"rescind/internal/protocol/recordfmt"
)

// A decision needs no other record, however it gets into the set and however often the Bloom filter is rebuilt.
func TestDecisionAloneRefusesItsSubject(t *testing.T) {
	const now, count = rescind.Millis(1_798_286_400_000), 40_000
	s := New(Options{Key: [32]byte{1}})
	token := func(i int, issuedAt rescind.Millis) *rescind.Token {
		return &rescind.Token{Issuer: "iss", ID: "t", Subject: fmt.Sprint("user", i), IssuedAt: issuedAt}
	}
	digest := func(i int) rescind.Digest {
		return s.Digest(rescind.Key{Scope: rescind.ScopeSub, Issuer: "iss", ID: token(i, 0).Subject})
	}
	loader := s.NewLoader(func(rescind.Record) {})
	for i := range count {
		loader.Add(recordfmt.Decision{Subject: digest(i), Kind: recordfmt.Suspend, Stamp: now, End: now + 60_000}.Record())
	}
	loader.Flush()
	for i := range count {
		if !s.Revoked(token(i, now+60_000)) || s.Revoked(token(i, now+60_001)) || s.Revoked(token(count+i, 0)) {
			t.Fatalf("the suspension of user %d is not exact", i)
		}
	}
	for _, tk := range []*rescind.Token{token(0, now), token(count, now)} {
		if allocs := testing.AllocsPerRun(100, func() { s.Revoked(tk) }); allocs != 0 {
			t.Errorf("a check of %s allocates %v times", tk.Subject, allocs)
		}
	}
	if !s.AnySuspended(now) || s.AnySuspended(now+60_001) {
		t.Error("AnySuspended does not follow the ends of the suspensions")
	}
	for i := range count {
		kind := recordfmt.Lift + recordfmt.DecisionKind(i%2)
		s.Merge(recordfmt.Decision{Subject: digest(i), Kind: kind, Stamp: now + 5, End: now + 5}.Record())
		if !s.Revoked(token(i, now+5)) || s.Revoked(token(i, now+6)) {
			t.Fatalf("the reinstatement of user %d is not exact", i)
		}
	}
	if s.AnySuspended(now + 6) {
		t.Error("a subject counts as suspended after all were reinstated")
	}
}

func TestRescindsOwnSuspensionsCountNoUser(t *testing.T) {
	const now = rescind.Millis(1_798_286_400_000)
	s := New(Options{Key: [32]byte{1}})
	loader := s.NewLoader(func(rescind.Record) {})
	link := s.Digest(rescind.Key{Scope: rescind.ScopeSub, Issuer: recordfmt.RetiredKeyIssuer, ID: "link"})
	loader.Add(recordfmt.Decision{Subject: link, Kind: recordfmt.Suspend, Stamp: now, End: now + 60_000}.Record())
	loader.Flush()
	if got := s.Suspensions(now); got != 0 || s.AnySuspended(now) {
		t.Errorf("%d users count as suspended, want none", got)
	}
}
