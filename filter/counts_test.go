package filter

import (
	"fmt"
	"testing"

	"rescind"
)

// addUntilFull adds new records of one scope, and returns how many of them add has accepted.
func addUntilFull(s *Set, scope rescind.Scope, add func(rescind.Record) (rescind.Record, bool, error)) int {
	before := s.Len()
	for {
		if _, _, err := add(scoped(s, scope, fmt.Sprint(s.Len()))); err != nil {
			return s.Len() - before
		}
	}
}

func TestReplicatedRecordsConsumeTheReserveOfAFullSet(t *testing.T) {
	s := New(Options{Key: testKey, MaxBytes: 1 << 18})
	addUntilFull(s, rescind.ScopeJTI, s.Add)
	for i := range 2000 {
		s.Merge(scoped(s, rescind.ScopeJTI, fmt.Sprint("replicated", i)))
	}

	if added := addUntilFull(s, rescind.ScopeSID, s.AddByAdministrator); added != 0 {
		t.Errorf("an administrator has added %d records, want 0", added)
	}
}

func TestTheReserveBeginsAgainAtAHigherMemoryLimit(t *testing.T) {
	s := newSet(0)
	for _, limit := range []int{1 << 18, 1 << 20} {
		s.SetLimits(0, limit)
		addUntilFull(s, rescind.ScopeJTI, s.Add)
		if added := addUntilFull(s, rescind.ScopeSID, s.AddByAdministrator); added != reserve(0) {
			t.Errorf("beyond %d bytes, an administrator has added %d records, want %d", limit, added, reserve(0))
		}
	}
}
