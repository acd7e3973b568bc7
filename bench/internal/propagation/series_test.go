package propagation

import (
	"testing"
	"testing/synctest"
	"time"

	"rescind/bench/internal/report"
)

// roundOf is a round in which n revocations took 1 ms and one of them took worst.
func roundOf(n int, worst time.Duration) *Round {
	c := NewRound(n, 1, 2, 10*time.Second)
	c.recordLocked(0, 1, worst)
	for i := 1; i < n; i++ {
		c.recordLocked(i, 1, time.Millisecond)
	}
	return c
}

// A percentile that would equal the maximum is not reported. A figure that needs the samples of all rounds is not
// reported for each round.
func TestPercentilesNeedSamples(t *testing.T) {
	r := report.New("propagation")
	Series{Rounds: []*Round{roundOf(600, 20*time.Millisecond), roundOf(600, 30*time.Millisecond)}}.Record(r)
	for name, rounds := range map[string]int{"p50_ms": 2, "p99_ms": 2, "p999_ms": 0, "max_ms": 0} {
		if _, there := r.Figures[name]; !there || len(r.Samples[name]) != rounds {
			t.Errorf("%s: there %v, with %d rounds; want %d", name, there, len(r.Samples[name]), rounds)
		}
	}
	if v, there := r.Figures["p9999_ms"]; there {
		t.Errorf("of 1,200 samples p99.99 is said to be %v", v)
	}
	if v := r.Figures["max_ms"]; v < 29 || v > 31 {
		t.Errorf("the maximum of all is %v", v)
	}
}

// TestWhatIsMissingCounts: a message that reaches only some nodes counts with the time that it was given. Neither
// its echo, nor a second copy, nor an arrival after the end makes up for it.
func TestWhatIsMissingCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := NewRound(1, 1, 3, time.Second)
		c.Call(0)
		time.Sleep(2 * time.Millisecond)
		for _, to := range []int{0, 1, 1} {
			c.Arrive(0, to)
		}
		if !c.awaits(true) || c.awaits(false) {
			t.Error("node 2 is not awaited, or for ever")
		}
		c.Arrive(0, 2)
		s := Series{Rounds: []*Round{c}}
		if got := Max.Text(s.Distribution(ToLast)); got != "≥ 1,000" || s.Lost() != 1 {
			t.Errorf("to the last node %s ms, with %d lost", got, s.Lost())
		}
		if got := Max.Text(s.Between(0, 1).Distribution(ToLast)); got != "2" {
			t.Errorf("to node 1 %s ms", got)
		}
	})
}
