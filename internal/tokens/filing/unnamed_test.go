package filing

import (
	"testing"

	"rescind/internal/protocol/recordfmt"
)

// A guard asks at each step of its watch, so a fact that is always due would be written again and again.
func TestAnAdoptionIsDueOnlyUntilTheListShowsIt(t *testing.T) {
	shop := Entry{Name: "shop"}
	aliased := Entry{Name: "shop", Aliases: []string{recordfmt.GuardIssuer}}
	adopted := aliased
	adopted.IsAdopted = true

	for name, c := range map[string]struct {
		recorded, own Entry
		want          int
	}{
		"a first adoption":            {recorded: shop, own: adopted, want: 1},
		"a guard with its own name":   {recorded: shop, own: aliased},
		"a list that has the default": {recorded: aliased, own: adopted},
	} {
		if got := DueAdoption(Of([]Entry{c.recorded}), c.own); len(got) != c.want {
			t.Errorf("%s: %d facts are due, want %d", name, len(got), c.want)
		}
	}
}
