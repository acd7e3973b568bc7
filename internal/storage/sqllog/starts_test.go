package sqllog

import (
	"testing"
	"time"
)

func TestWhichStartsAreABurst(t *testing.T) {
	for name, c := range map[string]struct {
		running, starting int
		gap, lastGap      time.Duration
		want              bool
	}{
		"a cold start":         {starting: 15, want: true},
		"a small cold start":   {starting: 5},
		"one after the other":  {starting: 15, gap: 3 * time.Second},
		"a slow database":      {starting: 15, lastGap: 4 * time.Second, want: true},
		"one step of a deploy": {running: 100, starting: 15},
	} {
		inWorld(t, func(t *testing.T, w *world) {
			first := w.startAmong(c.running)
			for range c.starting - 1 {
				time.Sleep(c.gap)
				w.start()
			}
			time.Sleep(c.gap + c.lastGap)
			last := w.start()

			time.Sleep(FreshFor)
			if first.HasBurstOfStarts() != c.want || last.HasBurstOfStarts() != c.want {
				t.Errorf("%s is a burst for the first replica: %t, for the last: %t",
					name, first.HasBurstOfStarts(), last.HasBurstOfStarts())
			}
			time.Sleep(burstEndsAfter)
			if first.HasBurstOfStarts() {
				t.Errorf("%s: the burst does not end", name)
			}
		})
	}
}
