package filing

import (
	"strings"
	"testing"
)

// A rollback to the settings from before a rename would miss the logouts that have been stored under the new name.
func TestAnEntryMustLookUpEveryLiveNameOfItsIssuer(t *testing.T) {
	list := Of([]Entry{{Name: "new", Aliases: []string{"old"}}})

	err := Check(list, Program{Entries: []Entry{{Name: "old"}}})
	if err == nil || !strings.Contains(err.Error(), "which it would not look up; add that name to issuer-aliases") {
		t.Errorf("an entry with only the former name got the error %v, want the advice to add an alias", err)
	}

	if err := Check(list, Program{Entries: []Entry{{Name: "old", Aliases: []string{"new"}}}}); err != nil {
		t.Errorf("an entry with both names was refused: %v", err)
	}
}
