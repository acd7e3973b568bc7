package bench

import (
	"strings"
	"testing"
)

func TestBurst(t *testing.T) {
	t.Parallel()
	r := measure(t, strings.Fields("burst --auto --rounds 1 --clients 10 --within 10ms")...)
	for _, name := range []string{"spread_ms", "once_ms", "logouts"} {
		if r.Figures["burst.advised.current."+name] <= 0 {
			t.Errorf("%s is missing from %v", name, r.Figures)
		}
	}
}
