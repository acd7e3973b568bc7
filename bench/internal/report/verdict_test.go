package report

import (
	"errors"
	"strings"
	"testing"
)

func TestThePageBeginsWithTheVerdictAndItsEvidence(t *testing.T) {
	r := New("propagation")
	r.Title = "The window of an API"
	r.Evidence = []Fact{{Name: "The thief held", Value: "json:<script>"}}
	r.Doubt("A doubt.")
	_ = r.Fail(errors.New("<b> lives on"))

	var page strings.Builder
	if err := WriteHTML(&page, r); err != nil {
		t.Fatal(err)
	}
	rest := page.String()
	for _, next := range []string{
		"<h1>The window of an API", `"verdict failed">failed: &lt;b&gt;`, "json:&lt;script&gt;", "A doubt.",
	} {
		var isFound bool
		if _, rest, isFound = strings.Cut(rest, next); !isFound {
			t.Fatalf("%q is missing, or comes too early", next)
		}
	}
}

func TestAnAxisThatCountsHasNoFractions(t *testing.T) {
	ticks := wholeTicks(10).Ticks(1, 3)
	if len(ticks) != 3 || ticks[1].Label != "2" {
		t.Errorf("the ticks are %v", ticks)
	}
}
