package compare

import (
	"strconv"
	"testing"
)

func TestVisitsHaveTenRequestsOnAverage(t *testing.T) {
	const users, requests = 1_000_000, 200_000
	tokens := make([]string, users)
	for i := range tokens {
		tokens[i] = strconv.Itoa(i)
	}

	next := inVisits(tokens)
	seen := map[string]bool{}
	for i := range requests {
		seen[next()] = true
		if i == 1000 && (len(seen) < 250 || len(seen) > 500) {
			t.Errorf("the first 1,000 requests are from %d users, want the 300 visitors and a few successors", len(seen))
		}
	}
	if mean := float64(requests) / float64(len(seen)); mean < 9 || mean > 11 {
		t.Errorf("a user sends %.1f requests on average, want 10", mean)
	}
}
