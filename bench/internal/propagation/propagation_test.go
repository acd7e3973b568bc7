package propagation

import (
	"testing"
	"time"

	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
	"rescind/internal/testing/fixtures"
)

// TestABenchThatIsLateSaysSo: the times begin with the call, so a call that comes
// late must be reported.
func TestABenchThatIsLateSaysSo(t *testing.T) {
	for late, doubts := range map[time.Duration]int{time.Millisecond: 0, 60 * time.Millisecond: 1} {
		r, rounds := report.New("propagation"), []*Round{NewRound(1, 1, 2, time.Second)}
		rounds[0].Trips[0].Called = rounds[0].Trips[0].Due.Add(late)
		showMethod(r, Workload{}, Series{Rounds: rounds}, rounds)
		if len(r.Noise) != doubts || r.Figures["window.called_late_p99_ms"] != measure.Millis(late) {
			t.Errorf("%v late: %v, %v", late, r.Noise, r.Figures)
		}
	}
}

// Each message of the floors reaches every other node, and the warm-up does not count.
func TestAlternativesDeliver(t *testing.T) {
	l := Workload{Rate: 1000, WarmUp: 2 * time.Millisecond, Duration: 5 * time.Millisecond, Timeout: fixtures.Patience}
	for _, key := range []string{"raw_nats", "bare_udp"} {
		s := newSubject(key, 3, l)
		if err := s.measure(t.Context()); err != nil {
			t.Fatal(err)
		}
		if d := s.Distribution(ToEach); d.Total() != 5*2 || d.Lost != 0 {
			t.Errorf("%s: %d of %d arrivals are lost", key, d.Lost, d.Total())
		}
	}
}
