package report

import (
	"context"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"rescind/internal/base/telemetry"
)

// Progress shows how far a benchmark is: a bar on a terminal, and otherwise, or with NO_COLOR, one line for each step.
// It estimates the remaining time from the steps that have ended. It is safe for concurrent use.
type Progress struct {
	w        io.Writer
	bar      *telemetry.Bar // on w; used only if w is a terminal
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

// NewProgress returns a display for steps whose weights add up to total. The caller must close it.
func NewProgress(f *os.File, total float64) *Progress {
	b := newProgress(f, telemetry.IsTerminal(f) && os.Getenv("NO_COLOR") == "", total, time.Now)
	if b.terminal {
		ctx, cancel := context.WithCancel(context.Background())
		var redrawing sync.WaitGroup
		redrawing.Go(func() { b.redraw(ctx) })
		b.stop = func() {
			cancel()
			redrawing.Wait()
		}
	}
	return b
}

// redraw draws the bar until ctx ends: only once a second, so that it does not disturb the measurement.
func (b *Progress) redraw(ctx context.Context) {
	for tick := time.Tick(time.Second); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
			b.mu.Lock()
			b.drawLocked()
			b.mu.Unlock()
		}
	}
}

func newProgress(w io.Writer, terminal bool, total float64, now func() time.Time) *Progress {
	return &Progress{
		w: w, bar: telemetry.NewBar(w), terminal: terminal, total: total, now: now, began: now(), since: now(),
		stop: func() {},
	}
}

// Step ends the current step and begins one of the given weight.
func (b *Progress) Step(weight float64, format string, args ...any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.done = min(b.total, b.done+b.current)
	b.current = weight
	b.what = fmt.Sprintf(format, args...)
	b.since = b.now()
	if b.terminal {
		b.drawLocked()
	} else {
		fmt.Fprintf(b.w, "%s%s\n", b.what, b.leftLocked(" (", " left)"))
	}
}

// Close removes the bar. It may be called twice, but not during Step.
func (b *Progress) Close() {
	b.stop()
	b.bar.Erase()
}

// progressWidth is the width of the bar in columns, without its text.
const progressWidth = 24

func (b *Progress) drawLocked() {
	full := int(b.shareLocked()*progressWidth + 0.5)
	what := []rune(b.what)
	if len(what) > 34 {
		what = append(what[:33], '…')
	}
	b.bar.Draw(fmt.Sprintf("%s %3.0f %%  %s%s",
		telemetry.Gauge(full, progressWidth, "█", "░"), 100*b.shareLocked(), string(what), b.leftLocked(", ", " left")))
}

// shareLocked returns the completed fraction, from 0 to 1. The current step is extrapolated from the earlier steps, but
// never counts as complete.
func (b *Progress) shareLocked() float64 {
	done := b.done
	if pace := b.paceLocked(); pace > 0 {
		done += min(0.95*b.current, b.now().Sub(b.since).Seconds()/pace)
	}
	return min(1, done/b.total)
}

// paceLocked returns the seconds per unit of weight so far, or 0 if no step has ended.
func (b *Progress) paceLocked() float64 {
	if b.done == 0 {
		return 0
	}
	return b.since.Sub(b.began).Seconds() / b.done
}

func (b *Progress) leftLocked(before, after string) string {
	pace := b.paceLocked()
	if pace == 0 {
		return ""
	}
	left := time.Duration((1 - b.shareLocked()) * b.total * pace * float64(time.Second)).Round(time.Second)
	return before + left.String() + after
}
