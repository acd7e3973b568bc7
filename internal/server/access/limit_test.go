package access

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// A caller that comes near its rate is counted before it is refused, and one that
// stays well below is not.
func TestNearTheRate(t *testing.T) {
	for perSecond, c := range map[int]struct{ near, refused bool }{7: {false, false}, 9: {true, false}, 12: {true, true}} {
		synctest.Test(t, func(t *testing.T) {
			stats := new(LimitStats)
			l := newLimit(10, stats)
			for range 60 * perSecond {
				l.allow("x")
				time.Sleep(time.Second / time.Duration(perSecond))
			}
			if (stats.Near.Load() > 0) != c.near || (stats.Refused.Load() > 0) != c.refused {
				t.Errorf("%d a second of 10: %d near, %d refused", perSecond, stats.Near.Load(), stats.Refused.Load())
			}
		})
	}
}

func TestLimitForgetsSomebodyWhenItIsFull(t *testing.T) {
	l := newLimit(1, new(LimitStats))
	for i := range maxCallers + 100 {
		if !l.allow(fmt.Sprint(i)) {
			t.Fatal("a new caller is refused")
		}
	}
	if len(l.callers) > maxCallers {
		t.Errorf("%d callers are remembered", len(l.callers))
	}
}
