package replica

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	pauseTick    = 200 * time.Millisecond
	minPause     = 3 * pauseTick   // a shorter gap between two ticks is ordinary scheduling
	pauseIsFresh = 2 * time.Second // how long a process may take to read what has waited in its sockets
)

// Pauses notices when the process was frozen, as by SIGSTOP, a paused virtual machine or heavy swapping. The zero value
// is ready for concurrent use, and notices nothing until Run is called.
type Pauses struct {
	ticked atomic.Int64          // when Run last ran, on the steady clock
	latest atomic.Pointer[pause] // stored before ticked moves past the pause
}

// pause is a span on the steady clock.
type pause struct{ from, to time.Duration }

// Run watches the clock until ctx ends.
func (p *Pauses) Run(ctx context.Context) {
	ticker := time.NewTicker(pauseTick)
	defer ticker.Stop()
	defer p.ticked.Store(0)
	for {
		now := SteadyClock()
		if gap := p.gap(now); gap != nil {
			p.latest.Store(gap)
		}
		p.ticked.Store(int64(now))
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// gap returns the pause that ends at now, or nil if Run has run shortly before.
func (p *Pauses) gap(now time.Duration) *pause {
	ticked := time.Duration(p.ticked.Load())
	if ticked == 0 || now-ticked < minPause {
		return nil
	}
	return &pause{ticked + pauseTick, now}
}

// Recent returns how long ago a pause began and ended, if it has only just ended.
func (p *Pauses) Recent() (began, ended time.Duration, ok bool) {
	now := SteadyClock()
	last := p.gap(now) // The caller may have woken before Run.
	if last == nil {
		last = p.latest.Load()
	}
	if last == nil || now-last.to > pauseIsFresh {
		return 0, 0, false
	}
	return now - last.from, max(now-last.to, 0), true
}
