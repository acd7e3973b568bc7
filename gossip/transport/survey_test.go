package transport

import (
	"errors"
	"fmt"
	"net"
	"testing"
	"time"
)

// After an outage, the first member to reconnect must not conclude that it is alone while the others still pause.
func TestSurveyOutlastsTheLongestRedial(t *testing.T) {
	const heartbeat = 250 * time.Millisecond
	for tries := range 1000 {
		if d := redialDelay(tries); d+heartbeat >= reconnectedWithin {
			t.Fatalf("a member may pause for %v, but a survey waits only %v", d, reconnectedWithin)
		}
	}
}

func TestOnlyAMissingNameMeansNobody(t *testing.T) {
	missing, timeout := &net.DNSError{IsNotFound: true}, &net.DNSError{IsTimeout: true}
	for _, tc := range []struct {
		name string
		err  error
		want bool
	}{
		{"a missing name", fmt.Errorf("seed: %w", missing), true},
		{"a timeout", timeout, false},
		{"SRV targets that are all missing", errors.Join(missing, missing), true},
		{"an SRV target that times out", errors.Join(missing, timeout), false},
		{"no error", nil, false},
	} {
		if got := isOnlyNotFound(tc.err); got != tc.want {
			t.Errorf("%s: got %v, want %v", tc.name, got, tc.want)
		}
	}
}
