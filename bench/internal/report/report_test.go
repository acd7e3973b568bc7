package report

import (
	"encoding/json"
	"flag"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// TestWrittenFilesComeBack: the figures are where scripts look for them, and
// the file can be read again.
func TestWrittenFilesComeBack(t *testing.T) {
	dir := t.TempDir()
	r := New("propagation")
	r.Settings("rate", 200)
	r.Set("window.lost", 0)
	r.Rounds("window.nats.n5.p50_ms", []float64{3, 1, 2})
	r.Heading("The <window>")
	r.Table(Table{Columns: []string{"transport", "p50"}, Rows: [][]string{{"nats", "2"}}})
	fs := flag.NewFlagSet("test", flag.ContinueOnError)
	r.Output.Flags(fs)
	err := fs.Parse([]string{"--json", filepath.Join(dir, "a.json"), "--out", filepath.Join(dir, "a.html")})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Output.Write(r); err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(filepath.Join(dir, "a.json"))
	if err != nil {
		t.Fatal(err)
	}
	var doc struct {
		Machine  map[string]any
		Versions []Module
		Settings map[string]any
		Figures  map[string]float64
	}
	if err := json.Unmarshal(b, &doc); err != nil {
		t.Fatal(err)
	}
	if doc.Machine["cpus"].(float64) < 1 || doc.Settings["rate"] != 200.0 || doc.Figures["window.nats.n5.p50_ms"] != 2 {
		t.Errorf("the file says %+v", doc)
	}
	if v, there := doc.Figures["window.lost"]; !there || v != 0 {
		t.Error("a figure of 0 is missing")
	}
	back, err := Read(filepath.Join(dir, "a.json"))
	if err != nil {
		t.Fatal(err)
	}
	if len(back.Blocks) != 2 || back.Samples["window.nats.n5.p50_ms"][0] != 3 || back.Machine != r.Machine {
		t.Errorf("what came back is %+v", back)
	}
	html, err := os.ReadFile(filepath.Join(dir, "a.html"))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(html), "The &lt;window&gt;") {
		t.Error("the heading is missing, or not escaped")
	}
}

func TestDistributionCountsWhatIsLost(t *testing.T) {
	h := hdrhistogram.New(1, 10_000_001, 3)
	for i := range int64(90) {
		if err := h.RecordValue(1000 + i); err != nil {
			t.Fatal(err)
		}
	}
	if err := h.RecordValues(10_000_000, 10); err != nil {
		t.Fatal(err)
	}
	d := FromHistogram("nats", h, 1000, 10, 10_000_000)
	if d.Total() != 100 || slices.Max(d.Values) != 10_000 {
		t.Errorf("%d samples up to %v ms", d.Total(), slices.Max(d.Values))
	}
	if v, lost := d.At(0.9); v > 1.1 || lost {
		t.Errorf("p90 is %v, lost %v", v, lost)
	}
	if v, lost := d.At(0.91); v != 10_000 || !lost {
		t.Errorf("p91 is %v, lost %v", v, lost)
	}
}

func TestSpreadIsCompleteOnlyIfAllHeard(t *testing.T) {
	whole := Spread("", [][]float64{{1, 2, 3, 4}, {4, 3, 2, 1}})
	if n := len(whole.X); whole.Y[n-1] != 100 || whole.Low[n-1] != 100 || whole.Y[0] != 25 {
		t.Errorf("all heard: %+v", whole)
	}
	if partly := Spread("", [][]float64{{1, math.Inf(1)}}); !slices.Equal(partly.High, []float64{50}) {
		t.Errorf("half heard: %+v", partly)
	}
}

// TestToldOnce: rounds are recorded once, without the warm-up, and text and page show the same.
func TestToldOnce(t *testing.T) {
	r, round := New("x"), 0.0
	var steps Steps
	steps.Add("both", func() error {
		round++
		r.Sample("x.ours.ns", 1000*round)
		r.Sample("x.rival.ns", 7000*round)
		return nil
	})
	if err := r.Interleave(t.Context(), 3, steps); err != nil {
		t.Fatal(err)
	}
	r.Ratio("x.rival.ratio", "x.rival.ns", "x.ours.ns")
	r.Grid(Grid{
		Prefix:  "x.*.",
		Rows:    []Label{{"Ours", "ours"}, {"Rival", "rival"}, {"Absent", "absent"}},
		Columns: []Label{{"time", "ns"}, {"times ours", "ratio"}},
	})
	r.Note("It was calm.")
	const want = "time times ours Ours 3,000 (2,000 to 4,000) - Rival 21,000 (14,000 to 28,000) 7 It was calm."
	for _, shown := range []string{r.Text(), regexp.MustCompile("<[^>]*>").ReplaceAllString(pageOf(t, r), " ")} {
		if !strings.Contains(strings.Join(strings.Fields(shown), " "), want) {
			t.Errorf("%q is not in:\n%s", want, shown)
		}
	}
}

func TestNumber(t *testing.T) {
	for v, want := range map[float64]string{
		0: "0", 0.01234: "0.0123", 0.0004: "0.0004", 0.09999: "0.1", 0.5: "0.5", 1: "1", 4.567: "4.57", 12.04: "12",
		99.96: "100", 123.4: "123", 1234567: "1,234,567", -1234: "-1,234", 1e-9: "1e-09",
	} {
		if got := Number(v); got != want {
			t.Errorf("%v is written %q, want %q", v, got, want)
		}
	}
}

func TestNumericColumns(t *testing.T) {
	table := Table{
		Columns: []string{"", "words", "numbers", "none", "empty"}, Rows: [][]string{
			{"a", "each", "≥ 3,000", "-", ""}, {"b", "12 and more words", "-", "-", ""}, {
				"c", "last", "0.5-0.7", "-", "",
			},
		},
	}
	for i, want := range []bool{false, false, true, true, false} {
		if table.Numeric(i) != want {
			t.Errorf("column %d: %v", i, !want)
		}
	}
}

// TestQuickOnlyChangesDefaults: a flag that is given counts, before --quick or after it.
func TestQuickOnlyChangesDefaults(t *testing.T) {
	for args, want := range map[string]int{"": 11, "--quick": 5, "--quick --rounds 11": 11, "--rounds 7 --quick": 7} {
		r, fs := New("check"), flag.NewFlagSet("check", flag.ContinueOnError)
		rounds := fs.Int("rounds", 11, "")
		r.Quick(fs, "", func() { *rounds = 5 })
		if err := r.Parse(fs, strings.Fields(args)); err != nil || *rounds != want {
			t.Errorf("%q: %d rounds, want %d; %v", args, *rounds, want, err)
		}
	}
}

func TestParseRefusesAMissingOutputDirectory(t *testing.T) {
	for _, name := range []string{"--json", "--out"} {
		path := filepath.Join(t.TempDir(), "missing", "result")
		err := New("x").Parse(flag.NewFlagSet("x", flag.ContinueOnError), []string{name, path})
		if err == nil || !strings.Contains(err.Error(), path) {
			t.Errorf("%s: error = %v", name, err)
		}
	}
}
