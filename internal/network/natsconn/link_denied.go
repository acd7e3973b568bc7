package natsconn

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nats-io/nats.go"
)

// DeniedError reports that the server does not let this client use a subject. The server reports that outside the
// request, which then gets no reply.
type DeniedError struct {
	Verb    string // "publish" or "subscribe"
	Subject string
}

func (e *DeniedError) Error() string {
	return fmt.Sprintf("the NATS user of this node may not %s to %s; grant it that, "+
		"see docs/library/nats.md, or docs/server/jetstream.md", e.Verb, e.Subject)
}

var deniedRe = regexp.MustCompile(`(?i)permissions violation for (publish|subscription) to "([^"]+)"`)

// deniedIn returns the denial that err describes, or nil.
func deniedIn(err error) *DeniedError {
	m := deniedRe.FindStringSubmatch(fmt.Sprint(err))
	if m == nil {
		return nil
	}
	d := &DeniedError{Verb: "publish", Subject: m[2]}
	if strings.EqualFold(m[1], "subscription") {
		d.Verb = "subscribe"
	}
	return d
}

// attempts are the requests under way, which end when they are denied.
type attempts struct {
	mu   sync.Mutex // guards what follows
	next int
	open map[int]attempt
}

type attempt struct {
	about  []string
	cancel context.CancelCauseFunc
}

// Attempt returns a context for one request. The context ends after timeout. It also ends, with a *DeniedError as its
// cause, when the server denies a subject that contains one of about, or denies any subscription, because replies
// arrive by a subscription. The caller must call cancel.
func (l *Link) Attempt(ctx context.Context, timeout time.Duration, about ...string) (
	inner context.Context, cancel context.CancelFunc,
) {
	timed, expire := context.WithTimeout(ctx, timeout)
	inner, end := l.Watch(timed, about...)
	return inner, func() { end(); expire() }
}

// Watch is Attempt without a timeout.
func (l *Link) Watch(ctx context.Context, about ...string) (inner context.Context, cancel context.CancelFunc) {
	inner, end := context.WithCancelCause(ctx)
	a := &l.attempts
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.open == nil {
		a.open = map[int]attempt{}
	}
	n := a.next
	a.next++
	a.open[n] = attempt{about, end}
	return inner, func() {
		a.mu.Lock()
		delete(a.open, n)
		a.mu.Unlock()
		end(nil)
	}
}

// Cause returns why an attempt failed: the server's denial if there was one, and otherwise err.
func Cause(ctx context.Context, err error) error {
	if d, ok := errors.AsType[*DeniedError](context.Cause(ctx)); ok {
		return d
	}
	if errors.Is(context.Cause(ctx), errSubscriptions) {
		return errSubscriptions
	}
	return err
}

var errSubscriptions = fmt.Errorf("%w: raise max_subscriptions", ErrQuota)

// denied ends the attempts that err is about.
func (l *Link) denied(err error) {
	d := deniedIn(err)
	if d != nil && d.Verb == "subscribe" {
		l.deaf.Store(d)
	}
	a := &l.attempts
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, one := range a.open {
		switch {
		case errors.Is(err, nats.ErrMaxSubscriptionsExceeded):
			one.cancel(errSubscriptions)
		case d == nil || !errors.Is(err, nats.ErrPermissionViolation):
		case d.Verb == "subscribe",
			slices.ContainsFunc(one.about, func(about string) bool { return strings.Contains(d.Subject, about) }):
			one.cancel(d)
		}
	}
}
