package sqllog

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"rescind"
	"rescind/internal/retry"
	"rescind/internal/storage/durable"
)

// reportOutageAfter is how long the database may fail or stay silent before that is reported.
const reportOutageAfter = 2 * time.Second

// watchEvery is the tick in which an append counts that time.
const watchEvery = 250 * time.Millisecond

// Commit appends b.Records to the log, and notes there that this replica's records up to b.Own are stored. It retries
// until it succeeds or ctx ends; meanwhile, Trouble reports the cause. Commit ignores the other fields of b.
func (l *Log) Commit(ctx context.Context, b durable.Batch) error {
	if err := b.Validate(); err != nil {
		return err
	}
	ctx, cancel := l.whileOpen(ctx)
	defer cancel()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	for rest := b.Records; len(rest) > 0; {
		n := min(len(rest), maxRecords)
		e := entry{kind: kindRecords, records: rest[:n]}
		if rest = rest[n:]; len(rest) == 0 {
			e.own = b.Own
		}
		if err := l.append(ctx, e); err != nil {
			return err
		}
	}
	for own := l.own.Load(); own < b.Own && !l.own.CompareAndSwap(own, b.Own); {
		own = l.own.Load()
	}
	l.counters.commits.Add(1)
	return nil
}

// append retries appendOnce until it succeeds or ctx ends. A retry may store e twice, which is harmless because records
// merge.
func (l *Log) append(ctx context.Context, e entry) error {
	watch := l.outage.watch(l.db.ExplainDelay)
	defer watch.stop()
	for pauses := retry.Backoff(50*time.Millisecond, maxPause); ; {
		err := l.appendOnce(ctx, e)
		if watch.report(err); err == nil {
			return nil
		}
		if !retry.Pause(ctx, pauses.NextBackOff()) {
			return fmt.Errorf("write revocations to the database: %w: %w", context.Cause(ctx), err)
		}
	}
}

// appendOnce inserts e at the highest number plus one. It repeats the insert only after a conflict.
func (l *Log) appendOnce(ctx context.Context, e entry) error {
	if l.hasOtherKeyOrFormat.Load() {
		if err := l.readCluster(ctx); err != nil {
			return err
		}
	}
	e.origin, e.own, e.at = l.identity.Origin, max(e.own, l.own.Load()), rescind.MillisOf(l.cfg.Now())
	began, id, data := l.cfg.Steady(), rand.Int64(), l.seal(e.encode())
	l.recovery.expectRow(id)
	for conflicts := 0; ; conflicts++ {
		changed, err := l.write(ctx, appendRow, id, data)
		if err != nil {
			l.recovery.forgetRows(id)
			return err
		}
		if changed > 0 {
			l.recovery.confirmRow(id)
			l.appends.Observe(l.cfg.Steady() - began)
			return nil
		}
		// Only one of the competing writers wins each round. The random pause spreads their attempts, and lets their
		// next batches grow. The pause is capped at 8 ms, because a writer with long pauses would keep losing.
		if conflicts > 0 {
			retry.Pause(ctx, rand.N(time.Duration(min(conflicts, 8))*time.Millisecond))
		}
	}
}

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
		o.err, o.changed = err, make(chan struct{})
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
	if err == nil || w.waited >= reportOutageAfter || NeedsOperator(err) {
		w.outage.setLocked(err)
	}
}

func (w *outageWatch) stop() {
	w.outage.mu.Lock()
	defer w.outage.mu.Unlock()
	w.isOver = true
	w.timer.Stop()
}
