package compare

import (
	"testing"
	"time"

	"rescind/bench/internal/measure"
)

func TestSoonestArrivalIgnoresTheOriginAndLosses(t *testing.T) {
	due := time.Now()
	after := func(ms time.Duration) time.Time { return due.Add(ms * time.Millisecond) }
	calls := []logoutCall{{due: due}, {due: due}, {due: due}}
	var never time.Time
	arrivals := [][]time.Time{
		{after(1), after(3), never},
		{after(20), after(1), never},
		{after(10), never, after(1)},
	}
	if got := soonestArrival(calls, arrivals); got != 3 {
		t.Errorf("got %v ms, want 3", got)
	}

	if got, want := soonestArrival(calls[:1], [][]time.Time{{never}}), measure.Millis(delayTimeout); got != want {
		t.Errorf("without any arrival, got %v ms, want %v", got, want)
	}
}
