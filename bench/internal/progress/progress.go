// Package progress tells a person who waits how far a measurement is and how
// long it will take: a bar with the time left on a terminal, a plain line for
// each step elsewhere and where NO_COLOR is set.
//
// The time left is what the steps before took, for the weight that is left. A
// measurement must not be disturbed, so the bar is drawn once a second.
package progress

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"rescind/bench/internal/pace"
)

// Bar is the progress of one measurement. It is safe for concurrent use.
type Bar struct {
	w        io.Writer
	now      func() time.Time
	terminal bool
	began    time.Time
	stop     func() // ends the redrawing

	mu      sync.Mutex // guards the fields below and writing to w
	total   float64    // weight of all steps
	done    float64    // weight of the steps that have ended
	current float64    // weight of the one under way
	since   time.Time  // when it began
	what    string     // its name
}

// New starts a bar of steps whose weights sum up to total, for example their
// seconds. Close it.
func New(f *os.File, total float64) *Bar {
	b := newBar(f, isTerminal(f) && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb", total, time.Now)
	if b.terminal {
		b.stop = pace.Every(time.Second, func() {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.drawLocked()
		})
	}
	return b
}

func newBar(w io.Writer, terminal bool, total float64, now func() time.Time) *Bar {
	return &Bar{w: w, terminal: terminal, total: total, now: now, began: now(), since: now(), stop: func() {}}
}

// Step says that what was under way has ended and that something of a weight
// begins.
func (b *Bar) Step(weight float64, format string, args ...any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.done = min(b.total, b.done+b.current)
	b.current, b.what, b.since = weight, fmt.Sprintf(format, args...), b.now()
	if b.terminal {
		b.drawLocked()
	} else {
		fmt.Fprintf(b.w, "%s%s\n", b.what, b.leftLocked(" (", " left)"))
	}
}

// Close removes the bar. It may be called twice, but not during Step.
func (b *Bar) Close() {
	b.stop()
	if b.terminal {
		fmt.Fprint(b.w, "\r\x1b[K")
	}
}

// width of the bar in columns, without the text behind it.
const width = 24

func (b *Bar) drawLocked() {
	full := int(b.shareLocked()*width + 0.5)
	what := []rune(b.what)
	if len(what) > 34 {
		what = append(what[:33], '…')
	}
	fmt.Fprintf(b.w, "\r\x1b[K%s%s %3.0f %%  %s%s",
		strings.Repeat("█", full), strings.Repeat("░", width-full), 100*b.shareLocked(), string(what),
		b.leftLocked(", ", " left"))
}

// shareLocked is what is done, 0 to 1. The step under way counts by the pace of
// those before, but never as ended.
func (b *Bar) shareLocked() float64 {
	done := b.done
	if pace := b.paceLocked(); pace > 0 {
		done += min(0.95*b.current, b.now().Sub(b.since).Seconds()/pace)
	}
	return min(1, done/b.total)
}

// paceLocked is the time that one weight has taken so far, in seconds; 0 if
// nothing has ended.
func (b *Bar) paceLocked() float64 {
	if b.done == 0 {
		return 0
	}
	return b.since.Sub(b.began).Seconds() / b.done
}

func (b *Bar) leftLocked(before, after string) string {
	pace := b.paceLocked()
	if pace == 0 {
		return ""
	}
	left := time.Duration((1 - b.shareLocked()) * b.total * pace * float64(time.Second)).Round(time.Second)
	return before + left.String() + after
}

// isTerminal reports whether f is a character device other than the one that
// swallows everything.
func isTerminal(f *os.File) bool {
	info, err := f.Stat()
	if err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return false
	}
	null, err := os.Stat(os.DevNull)
	return err != nil || !os.SameFile(info, null)
}
