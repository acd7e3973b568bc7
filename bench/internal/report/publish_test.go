package report

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// finishedRun returns a run of 1,000 ticks, as it is read back from its --json file. Other processes and other
// machines took the given ticks.
func finishedRun(t *testing.T, others, stolen float64) *Result {
	t.Helper()
	r := New("check")
	r.Command = "lab check --quick"
	r.Rounds("check.ns", []float64{1, 2, 3})
	r.Note("Each look-up is timed.")

	r.before = pressure{load: 58}
	r.Seconds = 5 // This keeps Write from reading the real machine.
	r.Noise = r.disturbances(pressure{load: 58, total: 1000, others: others, steal: stolen})

	file := filepath.Join(t.TempDir(), "run.json")
	if err := (Output{JSON: file}).Write(r); err != nil {
		t.Fatalf("a run must write its file on any machine: %v", err)
	}
	saved, err := Read(file)
	if err != nil {
		t.Fatal(err)
	}
	return saved
}

func TestABusyRunWarnsAndIsNotPublished(t *testing.T) {
	for name, run := range map[string]*Result{
		"other processes": finishedRun(t, 160, 0),
		"other machines":  finishedRun(t, 0, 160),
		"both together":   finishedRun(t, 80, 80),
	} {
		t.Run(name, func(t *testing.T) {
			text := run.Text()
			if !strings.Contains(text, "Each look-up") || !strings.Contains(text, "other work took 16 %") {
				t.Errorf("the output lacks the result or the warning:\n%s", text)
			}
			expectRefusal(t, run, "was busy")
		})
	}
}

func TestARunThatDidNotWatchItsMachineIsNotPublished(t *testing.T) {
	r := New("check")
	r.before = pressureOf("", "", "")
	r.disturbances(pressureOf("", "", ""))
	expectRefusal(t, r, "does not record")
}

func TestARunIsPublishedWhateverItHasMeasured(t *testing.T) {
	run := finishedRun(t, 0, 0)
	run.RecordOutcome(errors.Join(Violationf("%d passed", 2), errors.Join(nil, Violationf("1 was lost"))))
	saved := publishTo(t, filepath.Join(t.TempDir(), "check.json"), run)
	if want := []string{"2 passed", "1 was lost"}; !slices.Equal(saved.Violations, want) {
		t.Errorf("the saved violations are %q, want %q", saved.Violations, want)
	}
}

func TestAnUnfinishedRunIsNotPublished(t *testing.T) {
	for _, err := range []error{
		ErrInterrupted,
		errors.Join(Violationf("2 passed"), ErrInterrupted),
		fmt.Errorf("round 1: %w", Violationf("2 passed")),
	} {
		run := finishedRun(t, 0, 0)
		run.RecordOutcome(err)
		expectRefusal(t, run, "has not finished")
	}
}

func TestALaterRunErasesNoTotal(t *testing.T) {
	file := filepath.Join(t.TempDir(), "check.json")
	began := time.Now()
	runWith := func(passed float64, totals ...string) *Result {
		began = began.Add(time.Hour)
		run := finishedRun(t, 0, 0)
		run.Started = began
		run.Totals = totals
		run.Set("passed", passed)
		return run
	}

	publishTo(t, file, runWith(100)) // This figure is no total.
	publishTo(t, file, runWith(3, "passed"))
	publishTo(t, file, runWith(0, "passed"))
	last := runWith(1, "passed")
	saved := publishTo(t, file, last)
	if saved.Figures["passed"] != 4 || saved.Figures["check.ns"] != 2 {
		t.Errorf("the figures are %v, want 4 passed, and the last run's time", saved.Figures)
	}

	if err := Publish(last, file); err == nil || !strings.Contains(err.Error(), "twice") {
		t.Errorf("publishing the same run again returns %v", err)
	}
	if first := publishTo(t, filepath.Join(t.TempDir(), "new.json"), last); first.Figures["passed"] != 1 {
		t.Errorf("a new file has the figures %v, want 1 passed", first.Figures)
	}
}

// publishTo publishes a run, and returns what the file then holds.
func publishTo(t *testing.T, file string, run *Result) *Result {
	t.Helper()
	if err := Publish(run, file); err != nil {
		t.Fatal(err)
	}
	saved, err := Read(file)
	if err != nil {
		t.Fatal(err)
	}
	return saved
}

func expectRefusal(t *testing.T, r *Result, reason string) {
	t.Helper()
	for _, name := range []string{"check.json", "check.txt"} {
		file := filepath.Join(t.TempDir(), name)
		if err := Publish(r, file); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("publishing %s returns %v, want %q", name, err, reason)
		}
		if _, err := os.Stat(file); err == nil {
			t.Errorf("%s was written", name)
		}
	}
}

func TestAQuietRunIsPublishedWhateverItsLoadAverage(t *testing.T) {
	run := finishedRun(t, 30, 10)
	dir := t.TempDir()
	publish := func(name string) string {
		if err := Publish(run, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}

	figures := publish("check.json")
	if !strings.Contains(figures, "\n  \"check.ns\": [1,2,3]\n") || strings.Contains(figures, "Each look-up") {
		t.Errorf("want the rounds on one line, and no blocks:\n%s", figures)
	}
	saved, err := Read(filepath.Join(dir, "check.json"))
	if err != nil {
		t.Fatal(err)
	}
	if *saved.OthersPercent != 4 || !slices.Equal(saved.Samples["check.ns"], run.Samples["check.ns"]) {
		t.Errorf("the saved run differs:\n%s", figures)
	}

	if got, want := publish("check.txt"), "lab check --quick\n\n"+run.Text(); got != want {
		t.Errorf("the transcript is\n%s\nwant\n%s", got, want)
	}
	if err := Publish(run, filepath.Join(dir, "check.html")); err == nil {
		t.Error("an unknown format was published")
	}
}
