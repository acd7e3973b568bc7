package report

import (
	"bytes"
	"strings"
	"testing"
	"time"
)

// fakeClock is a time that tests set.
type fakeClock struct{ at time.Time }

func (c *fakeClock) now() time.Time { return c.at }

func TestProgressLines(t *testing.T) {
	var out bytes.Buffer
	c := &fakeClock{time.Unix(0, 0)}
	b := newProgress(&out, false, 4, c.now)
	b.Step(1, "round %d", 1)
	c.at = c.at.Add(10 * time.Second)
	b.Step(3, "round %d", 2)
	b.Close()
	b.Close()
	if want := "round 1\nround 2 (30s left)\n"; out.String() != want {
		t.Errorf("%q, want %q", out.String(), want)
	}
}

// A step that takes longer than expected does not fill the bar.
func TestProgressBar(t *testing.T) {
	var out bytes.Buffer
	c := &fakeClock{time.Unix(0, 0)}
	b := newProgress(&out, true, 2, c.now)
	b.Step(1, "one")
	c.at = c.at.Add(10 * time.Second)
	b.Step(1, "two")
	if got := out.String(); !strings.HasSuffix(got, " 50 %  two, 10s left\x1b[K") {
		t.Errorf("half way: %q", got)
	}
	out.Reset()
	c.at = c.at.Add(time.Hour)
	b.drawLocked()
	if got := out.String(); !strings.Contains(got, " 98 %") {
		t.Errorf("long after: %q", got)
	}
	b.Close()
	if got := out.String(); !strings.HasSuffix(got, "\r\x1b[K") {
		t.Errorf("the bar is left behind: %q", got)
	}
}
