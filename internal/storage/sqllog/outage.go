package sqllog

import (
	"cmp"
	"sync"
	"time"
)

// reportOutageAfter is how long the database may fail or stay silent before that is reported.
const reportOutageAfter = 2 * time.Second

// watchEvery is the tick in which an append counts that time.
const watchEvery = 250 * time.Millisecond

// outage holds the error that currently keeps rows from being appended.
type outage struct {
	mu      sync.Mutex // mu also guards the fields of every outageWatch.
	err     error
	changed chan struct{}
}

// Trouble returns the error that currently keeps commits waiting, or nil. The channel is closed when the result may
// have changed.
func (l *Log) Trouble() (changed <-chan struct{}, err error) {
	l.outage.mu.Lock()
	defer l.outage.mu.Unlock()
	return l.outage.changed, l.outage.err
}

func (o *outage) setLocked(err error) {
	if err != nil || o.err != nil {
		close(o.changed)
		o.changed = make(chan struct{})
		o.err = err
	}
}

// outageWatch declares an outage if one append has not succeeded in time. It needs a timer, because a statement that
// waits for a connection or a lock returns no error.
type outageWatch struct {
	outage *outage
	timer  *time.Timer

	explainDelay func() error
	failure      error         // This is the result of the latest attempt that has ended.
	waited       time.Duration // The timer adds up its own ticks, so a freeze counts as only one.
	isOver       bool
}

func (o *outage) watch(explainDelay func() error) *outageWatch {
	o.mu.Lock()
	defer o.mu.Unlock()
	w := &outageWatch{outage: o, explainDelay: explainDelay}
	w.timer = time.AfterFunc(watchEvery, w.tick)
	return w
}

func (w *outageWatch) tick() {
	w.outage.mu.Lock()
	defer w.outage.mu.Unlock()
	w.waited += watchEvery
	switch {
	case w.isOver:
	case w.waited < reportOutageAfter:
		w.timer.Reset(watchEvery)
	default:
		w.outage.setLocked(cmp.Or(w.failure, w.explainDelay()))
	}
}

// report takes the result of an attempt.
func (w *outageWatch) report(err error) {
	w.outage.mu.Lock()
	defer w.outage.mu.Unlock()
	w.failure = err
	w.isOver = err == nil

	isOutage := w.waited >= reportOutageAfter || NeedsOperator(err)
	if err == nil || isOutage {
		w.outage.setLocked(err)
	}
}

func (w *outageWatch) stop() {
	w.outage.mu.Lock()
	defer w.outage.mu.Unlock()
	w.isOver = true
	w.timer.Stop()
}
