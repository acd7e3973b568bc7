package rescind_test

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// TestEveryThreatHasItsTest checks that the first table of docs/threat-model.md and testdata/attacks.yaml name the
// same attackers, and that each attacker has at least three existing tests.
func TestEveryThreatHasItsTest(t *testing.T) {
	exist := testsOfModule(t)
	var tested []string
	for _, a := range readYAML[attackMap](t, "testdata/attacks.yaml").Attackers {
		tested = append(tested, a.Attacker)
		if len(a.Tests) < 3 {
			t.Errorf("%q has only %d tests", a.Attacker, len(a.Tests))
		}
		checkTests(t, exist, a.Attacker, a.Tests)
	}

	doc, err := os.ReadFile("docs/threat-model.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(doc), "---|\n")
	table, _, _ := strings.Cut(rest, "\n\n")
	var described []string
	for row := range strings.Lines(table) {
		attacker, _, _ := strings.Cut(strings.TrimPrefix(row, "| "), " | ")
		described = append(described, attacker)
	}
	if len(tested) < 6 || !slices.Equal(described, tested) {
		t.Errorf("the threat model describes the attackers %q, but the map has tests for %q", described, tested)
	}
}
