package cli

import (
	"context"
	"flag"
	"path/filepath"
	"strings"
	"testing"

	"rescind/bench/internal/report"
)

func TestAViolationFailsTheCommandAndReachesItsFile(t *testing.T) {
	lose := func(_ context.Context, args []string, r *report.Result) error {
		if err := r.Parse(flag.NewFlagSet("lose", flag.ContinueOnError), args); err != nil {
			return err
		}
		return report.Violationf("%.0f were lost", r.Set("lost", 2))
	}
	program := Program{Commands: []Command{{Name: "lose", Run: lose}}}
	file := filepath.Join(t.TempDir(), "run.json")
	if err := program.Run(t.Context(), []string{"lose", "--json", file}); err == nil {
		t.Error("the command succeeds")
	}

	run, err := report.Read(file)
	if err != nil {
		t.Fatal(err)
	}
	if run.Unfinished || len(run.Violations) != 1 {
		t.Errorf("unfinished: %v; violations: %q; want a finished run with one", run.Unfinished, run.Violations)
	}
}

func TestOnlyACommandThatNeedsLinuxWarns(t *testing.T) {
	c := Command{Name: "start", ReadsProc: true}
	if warning := c.warningOn("darwin"); !strings.Contains(warning, "start needs Linux") {
		t.Errorf("on macOS: %q", warning)
	}
	if warning := c.warningOn("linux"); warning != "" {
		t.Errorf("on Linux: %s", warning)
	}
	if warning := (Command{Name: "load"}).warningOn("windows"); warning != "" {
		t.Errorf("without figures from /proc: %s", warning)
	}
}
