package sharedlog

import (
	"context"
	"fmt"

	"rescind/internal/natsconn"
)

// Errors that say why the servers can't hold the stream. They pass once an
// operator has changed something, so they are waited for.
var (
	ErrDenied  = natsconn.ErrDenied
	ErrRefused = natsconn.ErrRefused
	ErrTooOld  = natsconn.ErrTooOld
	ErrOff     = natsconn.ErrOff
	ErrQuota   = natsconn.ErrQuota
)

// attempt bounds one request, and ends it when a subject that contains one of
// these words is denied.
func (l *Log) attempt(ctx context.Context, about string) (context.Context, context.CancelFunc) {
	return l.link.Attempt(ctx, attemptTimeout, about)
}

// cause returns why a request failed, as ErrFull or one of the errors above if it is one.
func (l *Log) cause(ctx context.Context, err error) error {
	if natsconn.Code(err) == natsconn.CodeStoreFailed {
		return fmt.Errorf("%w (%v)", ErrFull, err)
	}
	return l.js.Explain(ctx, err)
}
