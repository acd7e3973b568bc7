package named

import (
	"testing"

	"rescind/gossip/internal/wire"
)

// TestMembersAreChecked checks that a member list has one name, or three to nine distinct names.
func TestMembersAreChecked(t *testing.T) {
	names := []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"}
	for n := range names {
		if ok := CheckMembers(names[:n]) == nil; ok != (n == 1 || n >= 3 && n <= wire.MaxMembers) {
			t.Errorf("a list of %d members is accepted: %v", n, ok)
		}
	}
	if CheckMembers(names) == nil || CheckMembers([]string{"a", "a", "b"}) == nil {
		t.Error("a list of ten, or one with a name twice, is accepted")
	}
}
