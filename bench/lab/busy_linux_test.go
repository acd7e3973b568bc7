package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rescind/bench/internal/report"
)

// TestARunIsPublishedOnlyIfItsMachineWasQuiet uses the real machine, so either outcome is right. The run itself must
// succeed however busy the machine is.
func TestARunIsPublishedOnlyIfItsMachineWasQuiet(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "run.json")
	args := strings.Fields("durable --writers 2 --duration 10ms --rounds 1 --json " + file)
	if err := program.Run(t.Context(), args); err != nil {
		t.Fatal(err)
	}
	run, err := report.Read(file)
	if err != nil {
		t.Fatal(err)
	}
	if run.OthersPercent == nil {
		t.Fatal("the run does not record the share of other work")
	}

	target := filepath.Join(dir, "saved.json")
	err = program.Run(t.Context(), []string{"publish", file, target})
	_, statErr := os.Stat(target)
	if run.Busy != (err != nil) || run.Busy != (statErr != nil) {
		t.Errorf("busy is %v, publish returns %v, and looking for the file returns %v", run.Busy, err, statErr)
	}
}
