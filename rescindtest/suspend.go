package rescindtest

import (
	"cmp"
	"context"
	"time"

	"rescind"
	"rescind/internal/recordfmt"
)

// Suspend refuses all tokens of a subject until the suspension ends or Reinstate lifts it.
func (n *Node) Suspend(_ context.Context, s rescind.Suspension, ack rescind.Ack) (rescind.Receipt, error) {
	request, err := n.replica.Suspension(s, ack, n.now())
	return n.decide(s.Key(), request, ack, err)
}

// Reinstate lifts the suspension of a subject. Tokens that were issued up to now stay refused.
func (n *Node) Reinstate(_ context.Context, r rescind.Reinstatement, ack rescind.Ack) (rescind.Receipt, error) {
	request, err := n.replica.Reinstatement(r, ack, n.now())
	return n.decide(r.Key(), request, ack, err)
}

// SuspendedUntil returns when the suspension of a subject ends. ok is false if the subject is not suspended.
func (n *Node) SuspendedUntil(issuer, subject string) (until time.Time, ok bool) {
	return n.replica.SuspendedUntil(issuer, subject, n.now())
}

// decide carries out request, unless err says that it is invalid.
func (n *Node) decide(
	key rescind.Key, request recordfmt.Decision, ack rescind.Ack, err error,
) (receipt rescind.Receipt, _ error) {
	if err = cmp.Or(n.refusal(), err); err == nil {
		receipt, err = n.replica.Decide(request, ack, n.now(), n.store)
	}
	receipt.Warnings = append(key.Warnings(), receipt.Warnings...)
	return receipt, err
}
