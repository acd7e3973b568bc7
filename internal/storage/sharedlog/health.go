package sharedlog

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"time"
)

// patience is how long requests may fail before the failure is reported. A NATS leader election takes less time.
const patience = 4 * time.Second

// trouble holds the errors that currently prevent durable writes.
type trouble struct {
	mu      sync.Mutex // guards the fields below
	lost    error      // set while the stream is missing acknowledged messages
	commit  error      // the error of the commit in progress
	rest    error      // the error of loading the stream or of a periodic write
	changed chan struct{}
}

func (t *trouble) init() { t.changed = make(chan struct{}) }

// set stores err in field, one of t's error fields, and wakes those who wait for a change. nil clears the field.
func (t *trouble) set(field *error, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if *field == nil && err == nil {
		return
	}
	*field = err
	close(t.changed)
	t.changed = make(chan struct{})
}

// report stores err in field if err needs an operator, or if since, the duration of the failure, has reached patience.
func (t *trouble) report(field *error, err error, since time.Duration) {
	if needsOperator(err) || since >= patience {
		t.set(field, err)
	}
}

// needsOperator reports whether err is more than a server that is slow or briefly unreachable.
func needsOperator(err error) bool {
	lasting := []error{ErrFull, ErrReplaced, ErrLost, ErrDenied, ErrRefused, ErrQuota, ErrOff, ErrTooOld}
	return slices.ContainsFunc(lasting, func(target error) bool { return errors.Is(err, target) })
}

// Trouble returns the error that currently prevents durable writes, or nil. The channel changed is closed when the
// result may have changed. While the error lasts, commits wait and none is lost.
func (l *Log) Trouble() (changed <-chan struct{}, err error) {
	l.trouble.mu.Lock()
	defer l.trouble.mu.Unlock()
	if errors.Is(l.trouble.rest, ErrReplaced) { // a replaced stream is the cause of any other error
		return l.trouble.changed, l.trouble.rest
	}
	return l.trouble.changed, cmp.Or(l.trouble.lost, l.trouble.commit, l.trouble.rest)
}
