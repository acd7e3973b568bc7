package rescindtest

import (
	"context"
	"time"

	"rescind"
)

// Suspend refuses all tokens of a subject until the suspension ends or Reinstate lifts it.
func (n *Node) Suspend(ctx context.Context, s rescind.Suspension, ack rescind.Ack) (rescind.Receipt, error) {
	return n.write(s.Key(), func() (rescind.Receipt, error) { return n.lone.Suspend(ctx, s, ack) })
}

// Reinstate lifts the suspension of a subject. Tokens that were issued up to now stay refused.
func (n *Node) Reinstate(ctx context.Context, r rescind.Reinstatement, ack rescind.Ack) (rescind.Receipt, error) {
	return n.write(r.Key(), func() (rescind.Receipt, error) { return n.lone.Reinstate(ctx, r, ack) })
}

// SuspendedUntil returns when the suspension of a subject ends. ok is false if the subject is not suspended.
func (n *Node) SuspendedUntil(issuer, subject string) (until time.Time, ok bool) {
	return n.lone.SuspendedUntil(issuer, subject)
}
