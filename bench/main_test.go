package main

import (
	"strings"
	"testing"

	"rescind/bench/internal/report"
)

// TestEveryCommandHasTheCommonFlags: --json and --out, and no argument that is
// not a flag goes unnoticed.
func TestEveryCommandHasTheCommonFlags(t *testing.T) {
	for _, c := range commands() {
		if c.about == "" || c.name == "diff" || c.name == "page" || c.name == "publish" {
			continue
		}
		err := c.run(t.Context(), []string{"--json", "x", "--out", "y", "stray"}, report.New(c.name))
		if err == nil || !strings.Contains(err.Error(), "unexpected argument") {
			t.Errorf("bench %s: a stray argument is answered with %v", c.name, err)
		}
	}
}
