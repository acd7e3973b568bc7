package telemetry

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// TestLastWords: a flood of one kind does not hide another, and the log ends with the
// last of each kind, also where nothing follows it.
func TestLastWords(t *testing.T) {
	s, now := LogLimiter{Period: time.Second}, time.Unix(1000, 0)
	var log []string
	say := func(at time.Duration, kind, text string) {
		s.Do(now.Add(at), kind, func(muted int) { log = append(log, fmt.Sprint(text, " ", muted)) })
	}
	for i := range 5 {
		say(0, "trouble", fmt.Sprint("t", i))
	}
	say(0, "connection", "up")
	say(1, "connection", "down")
	s.Flush(now.Add(2))
	s.Flush(now.Add(time.Second + 1))
	slices.Sort(log[2:]) // of two kinds at one time
	say(1500*time.Millisecond, "trouble", "in the period that the last word began")
	say(3*time.Second, "trouble", "t9")
	s.Flush(now.Add(time.Hour))
	want := []string{"t0 0", "up 0", "down 0", "t4 3", "t9 1"}
	if !slices.Equal(log, want) {
		t.Errorf("the log is %q, want %q", log, want)
	}
	for i := range 1000 {
		say(time.Hour, fmt.Sprint(i), "x")
	}
	if len(s.kinds) > maxLogKinds+1 {
		t.Errorf("%d kinds are remembered", len(s.kinds))
	}
}
