package sharedlog

import (
	"context"
	"fmt"

	"rescind/internal/network/natsconn"
)

// These errors explain why the NATS servers cannot host the stream. An operator can fix each cause while the node runs,
// so the node keeps retrying.
var (
	ErrDenied  = natsconn.ErrDenied
	ErrRefused = natsconn.ErrRefused
	ErrTooOld  = natsconn.ErrTooOld
	ErrOff     = natsconn.ErrOff
	ErrQuota   = natsconn.ErrQuota
)

// attempt returns the context for one request. The context ends after attemptTimeout, or when the server denies
// permission for a subject that contains about.
func (l *Log) attempt(ctx context.Context, about string) (context.Context, context.CancelFunc) {
	return l.link.Attempt(ctx, attemptTimeout, about)
}

// cause translates the error of a request into ErrFull, ErrDenied or another of this package's errors, if one applies.
func (l *Log) cause(ctx context.Context, err error) error {
	if natsconn.Code(err) == natsconn.CodeStoreFailed {
		return fmt.Errorf("%w (%v)", ErrFull, err)
	}
	return l.js.Explain(ctx, err)
}
