package client

import (
	"fmt"
	"io"
	"os"
	"time"

	"rescind/internal/base/telemetry"
)

const (
	barWidth = 30
	barEvery = 100 * time.Millisecond
)

// withProgress returns a reader of in that moves a progress bar on stderr. Unless stderr is a terminal and in is a file
// of known size, shown is false, the reader is in itself, and the bar draws nothing.
func withProgress(in io.Reader, stderr io.Writer) (_ io.Reader, _ *telemetry.Bar, shown bool) {
	if file, ok := in.(*os.File); ok && telemetry.IsTerminal(stderr) {
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() && info.Size() > 0 {
			bar := telemetry.NewBar(stderr)
			return &progressReader{r: in, bar: bar, size: info.Size(), began: time.Now()}, bar, true
		}
	}
	return in, telemetry.NewBar(io.Discard), false
}

// progressReader shows on a bar how much of a file has been read, and how long the rest will take.
type progressReader struct {
	r          io.Reader
	bar        *telemetry.Bar
	size, read int64
	began      time.Time
	lastDrawn  time.Time
}

func (p *progressReader) Read(b []byte) (int, error) {
	n, err := p.r.Read(b)
	p.read += int64(n)
	if now := time.Now(); now.Sub(p.lastDrawn) >= barEvery || p.read >= p.size {
		p.lastDrawn = now
		p.bar.Draw(p.line(now.Sub(p.began)))
	}
	return n, err
}

func (p *progressReader) line(spent time.Duration) string {
	share := min(float64(p.read)/float64(p.size), 1)
	line := fmt.Sprintf("[%s] %3.0f %%", telemetry.Gauge(int(share*barWidth), barWidth, "#", "."), 100*share)
	if share > 0 && share < 1 && spent > time.Second {
		line += fmt.Sprintf(", %v left", time.Duration(float64(spent)*(1-share)/share).Round(time.Second))
	}
	return line
}
