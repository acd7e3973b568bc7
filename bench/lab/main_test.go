package main

import (
	"strings"
	"testing"

	"rescind/bench/internal/report"
)

// TestEveryCommandHasTheCommonFlags: --json and --out, and no argument that is
// not a flag goes unnoticed.
func TestEveryCommandHasTheCommonFlags(t *testing.T) {
	for _, c := range program.Commands {
		if c.About == "" || c.Name == "publish" {
			continue
		}
		err := c.Run(t.Context(), []string{"--json", "x", "--out", "y", "stray"}, report.New(c.Name))
		if err == nil || !strings.Contains(err.Error(), "unexpected argument") {
			t.Errorf("%s: a stray argument is answered with %v", c.Name, err)
		}
	}
}
