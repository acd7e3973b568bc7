package follower

import (
	"context"
	"errors"
	"fmt"
	"time"

	"rescind"
	"rescind/follow"
	"rescind/internal/recordfmt"
)

// Suspend asks a member to suspend a subject; see cluster.Node.Suspend. It waits for the suspension to reach this
// follower, and returns the member's receipt. If the wait times out, the receipt carries a warning.
//
// Unlike Revoke, Suspend has no effect while no member is reachable, and the follower does not retry it. A member
// may have to refuse a suspension, and a late retry could undo a later reinstatement. If no member answers, the error
// is rescind.ErrUnavailable, and the caller must try again.
func (n *Node) Suspend(ctx context.Context, s rescind.Suspension, ack rescind.Ack) (rescind.Receipt, error) {
	d, err := n.replica.Suspension(s, ack, n.wallClock())
	if err != nil {
		return rescind.Receipt{}, err
	}
	return n.decide(ctx, s.Key(), d, ack)
}

// Reinstate asks a member to lift the suspension of a subject; see cluster.Node.Reinstate. It needs a reachable member,
// as Suspend does.
func (n *Node) Reinstate(ctx context.Context, r rescind.Reinstatement, ack rescind.Ack) (rescind.Receipt, error) {
	d, err := n.replica.Reinstatement(r, ack, n.wallClock())
	if err != nil {
		return rescind.Receipt{}, err
	}
	return n.decide(ctx, r.Key(), d, ack)
}

// SuspendedUntil returns when the suspension of a subject ends. ok is false if this node knows of no suspension that
// is in effect. It does no I/O, takes no lock and does not allocate.
func (n *Node) SuspendedUntil(issuer, subject string) (until time.Time, ok bool) {
	return n.replica.SuspendedUntil(issuer, subject, n.wallClock())
}

// decide sends the suspension or reinstatement d to a member, which assigns its final timestamp.
func (n *Node) decide(
	ctx context.Context, key rescind.Key, d recordfmt.Decision, ack rescind.Ack,
) (rescind.Receipt, error) {
	if err := n.accepting(); err != nil {
		return rescind.Receipt{}, err
	}
	w := &follow.Write{Record: d.Record(), Administrator: rescind.ByAdministrator(ctx), Ack: n.replica.Ack(ack)}
	receipt, err := n.write(ctx, &request{write: w}, nil)
	if invalid, ok := errors.AsType[*rescind.InvalidError](err); ok && invalid.Field == "expires_at" {
		// Only an old member, which mistakes the decision for a revocation, objects to its expiry.
		return rescind.Receipt{}, fmt.Errorf("%w: upgrade the members first", rescind.ErrMemberTooOld)
	}
	if errors.Is(err, rescind.ErrPending) {
		return rescind.Receipt{}, fmt.Errorf("%w: no member has answered%s; try again", rescind.ErrUnavailable, n.why())
	}
	receipt.Warnings = append(key.Warnings(), receipt.Warnings...)
	if receipt.Version != "" && n.WaitFor(context.WithoutCancel(ctx), receipt.Version) != nil {
		receipt.Warnings = append(receipt.Warnings,
			"A member has stored the decision, but it has not arrived at this follower yet.")
	}
	return receipt, err
}

// outdated describes the followers and feed readers of a relay that do not enforce suspensions.
func (n *Node) outdated() []string {
	if n.feed == nil {
		return nil
	}
	return n.feed.Outdated(time.Now())
}
