package telemetry

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
)

// Bar is a progress bar: one line of a terminal that is redrawn in place. Its user decides what the line says and how
// often it changes. A Bar is safe for concurrent use.
type Bar struct {
	mu       sync.Mutex // guards the fields below, and serializes writes with those of Around
	terminal io.Writer
	drawn    bool // the cursor is at the end of the bar
	ended    bool
}

// NewBar returns a bar that draws on terminal. A bar on [io.Discard] shows nothing.
func NewBar(terminal io.Writer) *Bar { return &Bar{terminal: terminal} }

// IsTerminal reports whether w can show a Bar: it is a character device other than the null device, and TERM is not
// "dumb".
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok || os.Getenv("TERM") == "dumb" {
		return false
	}
	info, err := f.Stat()
	if err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return false
	}
	null, err := os.Stat(os.DevNull)
	return err != nil || !os.SameFile(info, null)
}

// Gauge returns width cells, of which the first filled are full and the others empty.
func Gauge(filled, width int, full, empty string) string {
	return strings.Repeat(full, filled) + strings.Repeat(empty, width-filled)
}

// Draw replaces the bar with line. It does nothing after End.
func (b *Bar) Draw(line string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.ended {
		b.drawn = true
		fmt.Fprintf(b.terminal, "\r%s\x1b[K", line)
	}
}

// Erase removes the bar until the next Draw.
func (b *Bar) Erase() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.eraseLocked()
}

func (b *Bar) eraseLocked() {
	if b.drawn {
		b.drawn = false
		fmt.Fprint(b.terminal, "\r\x1b[K")
	}
}

// End leaves the bar on the screen and moves to the next line. Further calls do nothing.
func (b *Bar) End() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.ended {
		b.drawn, b.ended = false, true
		fmt.Fprintln(b.terminal)
	}
}

// Around returns a writer for whole lines that share the terminal with the bar. It erases the bar and then writes to w.
func (b *Bar) Around(w io.Writer) io.Writer { return aroundBar{b, w} }

type aroundBar struct {
	bar *Bar
	w   io.Writer
}

func (a aroundBar) Write(p []byte) (int, error) {
	a.bar.mu.Lock()
	defer a.bar.mu.Unlock()
	a.bar.eraseLocked()
	return a.w.Write(p)
}
