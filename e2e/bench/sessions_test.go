package bench

import (
	"strings"
	"testing"
)

func TestSessionsWithTheFlagsOfTheIssuer(t *testing.T) {
	t.Parallel()
	r := measure(t, "sessions", "-callers", "2", "-dir", t.TempDir(), "-slice", "20ms", "-rounds", "1")
	if _, isMeasured := r.Figures["sessions.n1.refresh.per_second"]; !isMeasured {
		t.Errorf("the figures of release 0.6 are missing from %v", r.Figures)
	}
}

func TestBurst(t *testing.T) {
	t.Parallel()
	r := measure(t, strings.Fields("burst --baseline= --auto --rounds 1 --clients 10 --calls 2 --within 10ms")...)
	for _, name := range []string{"spread_ms", "once_ms", "login_ms", "refresh_ms", "logouts"} {
		if r.Figures["burst.advised.current."+name] <= 0 {
			t.Errorf("%s is missing from %v", name, r.Figures)
		}
	}
}
