package report

import (
	"maps"
	"path/filepath"
	"slices"
	"testing"
)

func TestInRoundTrips(t *testing.T) {
	r := New("replicas")
	r.Rounds("a.p50_ms", []float64{10, 30, 20})
	r.Set("b.p50_ms", 5)
	times := Grid{Prefix: "*.", Rows: []Label{{"A", "a"}, {"B", "b"}, {"C", "c"}}, Columns: []Label{{"p50", "p50_ms"}}}

	r.InRoundTrips(times)
	r.Set(MeasuredRoundTrip, 20)
	r.InRoundTrips(Grid{Rows: times.Rows})
	if len(r.Blocks) != 0 {
		t.Errorf("without a round trip or a column, the page has %v", r.Blocks)
	}

	r.InRoundTrips(times)
	want := map[string]float64{
		MeasuredRoundTrip: 20, "a.p50_ms": 20, "a.p50_round_trips": 1, "b.p50_ms": 5, "b.p50_round_trips": 0.25,
	}
	if !maps.Equal(r.Figures, want) || !slices.Equal(r.Samples["a.p50_round_trips"], []float64{0.5, 1.5, 1}) {
		t.Errorf("got %v with the rounds %v, want %v", r.Figures, r.Samples, want)
	}
	if len(r.Blocks) != 1 || len(r.Blocks[0].Table.Rows) != 2 {
		t.Errorf("got %v, want one table with two rows", r.Blocks)
	}
}

func TestPublishedNamesBeginWithTheRoundTrip(t *testing.T) {
	for ms, want := range map[float64]string{0: "rtt0.a.ratio", 0.5: "rtt0.5.a.ratio", 20: "rtt20.a.ratio"} {
		r := New("replicas")
		r.OthersPercent = new(float64)
		r.Set(AskedRoundTrip, ms)
		r.Sample("a.ratio", 7)

		file := filepath.Join(t.TempDir(), "run.json")
		if err := Publish(r, file); err != nil {
			t.Fatal(err)
		}
		saved, err := Read(file)
		if err != nil {
			t.Fatal(err)
		}
		isRenamed := saved.Figures[want] == 7 && len(saved.Samples[want]) == 1
		if !isRenamed || len(saved.Figures) != len(r.Figures) {
			t.Errorf("got %v and %v, want each under %s", saved.Figures, saved.Samples, want)
		}
	}
}
