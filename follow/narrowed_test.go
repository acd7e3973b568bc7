package follow

import (
	"testing"

	"rescind"
)

func TestOlderParentGetsAnOrdinaryRevocation(t *testing.T) {
	for child, want := range map[*Child]rescind.Millis{{version: 6}: rescind.Ever, {version: Version}: rescind.Narrowed} {
		write := &Write{Record: rescind.Record{IssuedBefore: rescind.Narrowed}}
		if child.Adapt([]Frame{new(Use), write}); write.Record.IssuedBefore != want {
			t.Errorf("a parent of version %d gets the cutoff %d", child.version, write.Record.IssuedBefore)
		}
	}
}
