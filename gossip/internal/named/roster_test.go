package named

import (
	"testing"

	"rescind/gossip/internal/wire"
)

func TestRosterAcceptsOnlyListedNames(t *testing.T) {
	roster := newMember(nil).roster
	for name, want := range map[string]bool{"b": true, "x": false} {
		if roster.accepts(0, &wire.Heartbeat{Name: name, MemberConfig: &wire.MemberConfig{}}) != want {
			t.Errorf("%s: accepts is %v", name, !want)
		}
	}
	if notes := roster.refusalNotes(); len(notes) != 1 {
		t.Errorf("the notes are %q, want one about x", notes)
	}
}
