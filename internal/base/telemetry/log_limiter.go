package telemetry

import (
	"sync"
	"time"
)

// LogLimiter logs each kind of message at most once per period. So a flapping connection cannot fill the log, and a
// frequent message does not hide a rare one. The last suppressed message is logged when the period ends, so the log
// ends with the current state.
type LogLimiter struct {
	Period time.Duration

	mu    sync.Mutex // guards kinds
	kinds map[string]*logPeriod
}

// logPeriod is the current period of one kind of message.
type logPeriod struct {
	end   time.Time
	muted int             // suppressed messages, apart from last
	last  func(muted int) // the latest suppressed message, or nil
}

// maxLogKinds bounds the number of kinds. All further kinds share one period.
const maxLogKinds = 64

// Do calls log now, or from a later Flush, with the number of messages of this kind that were dropped since the
// previous one. If a newer message of the kind arrives first, log is never called.
func (l *LogLimiter) Do(now time.Time, kind string, log func(muted int)) {
	l.mu.Lock()
	p := l.periodLocked(kind)
	if now.Before(p.end) {
		if p.last != nil {
			p.muted++
		}
		p.last = log
		l.mu.Unlock()
		return
	}
	muted := p.restart(now.Add(l.Period))
	l.mu.Unlock()
	log(muted)
}

func (l *LogLimiter) periodLocked(kind string) *logPeriod {
	if l.kinds == nil {
		l.kinds = map[string]*logPeriod{}
	}
	if l.kinds[kind] == nil && len(l.kinds) >= maxLogKinds {
		kind = ""
	}
	if l.kinds[kind] == nil {
		l.kinds[kind] = &logPeriod{}
	}
	return l.kinds[kind]
}

// restart begins a new period and returns the number of messages that the previous one suppressed.
func (p *logPeriod) restart(end time.Time) (muted int) {
	muted = p.muted
	if p.last != nil {
		muted++
	}
	*p = logPeriod{end: end}
	return muted
}

// Flush logs the last suppressed message of each kind whose period has ended. The owner calls it regularly.
func (l *LogLimiter) Flush(now time.Time) {
	l.mu.Lock()
	var due []func()
	for _, p := range l.kinds {
		if p.last == nil || now.Before(p.end) {
			continue
		}
		log := p.last
		muted := p.restart(now.Add(l.Period)) - 1 // the last message is logged after all
		due = append(due, func() { log(muted) })
	}
	l.mu.Unlock()
	for _, log := range due {
		log()
	}
}
