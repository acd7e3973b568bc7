package follower

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"rescind"
	"rescind/follow"
	"rescind/internal/protocol/nodeapi"
	"rescind/internal/replica"
)

// memberWait is how long a caller waits for a member's answer if the caller's context has no deadline.
const memberWait = 5 * time.Second

// Revoke applies a revocation on this node immediately, forwards it to a member that stores and replicates it, and
// returns that member's receipt. ack counts members only, so AckLocal means the member that receives the
// revocation.
//
// Revoke returns an *rescind.InvalidError if rev is invalid, rescind.ErrUnconfirmed together with a receipt if too
// few members acknowledged in time, rescind.ErrPending if no member answered, or any error from the member's
// Revoke. If the parent is shutting down, Revoke tries the next parent, so rescind.ErrClosed always refers to this
// node.
//
// A revocation that no member has stored stays in effect on this node, counts in Status.Pending, and is retried for
// as long as the process runs, unless the parent refuses all writes (follow.writes). Once 65,536 revocations are
// pending, further ones have no effect and fail with rescind.ErrUnavailable.
//
// The revocation of a client, a key or an issuer needs a node that is ready. It fails without any effect if the parent
// accepts only logouts; see stream.Limits.
//
// Calling Revoke again is always safe, and repeats the work.
func (n *Node) Revoke(ctx context.Context, rev rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	nodeapi.NoteRevocation(ctx)
	receipt, err := n.revoke(ctx, rev, ack)
	receipt.Warnings = rev.Key.Warnings()
	return receipt, err
}

func (n *Node) revoke(ctx context.Context, rev rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	if err := n.accepting(); err != nil {
		return rescind.Receipt{}, err
	}
	if err := n.checkExpiry(rev); err != nil {
		return rescind.Receipt{}, err
	}
	var open openExpiry
	if rev.ExpiresAt.IsZero() {
		open = openExpiry{from: n.now().Wall, lifetime: n.Retention()}
	}
	record, err := n.replica.Record(rev, ack, n.wallClock())
	if err != nil {
		return rescind.Receipt{}, err
	}
	if !n.replica.IsLogout(record, n.now().Wall) {
		if err := n.checkMayExceedLogout(ctx); err != nil {
			return rescind.Receipt{}, err
		}
	}
	if nodeapi.IsRotation(rev.Purpose) && !n.replica.AdmitsRotation(record, n.FreeCapacity()) {
		return rescind.Receipt{}, replica.ErrRotationShare
	}
	w := &follow.Write{Record: record, Administrator: rescind.ByAdministrator(ctx), Ack: n.replica.Ack(ack)}
	receipt, err := n.write(ctx, &request{write: w, open: open}, func() { n.replica.Merge(record, true) })
	// A relay's followers normally get the record after a member has stored it. If no member answers, the relay sends
	// the record itself.
	if n.feed != nil && errors.Is(err, rescind.ErrPending) {
		n.feed.Append(record)
	}
	return receipt, err
}

// checkMayExceedLogout returns an error if the parent has last stated that it accepts only logouts. The node must know
// that before it applies a record, because it cannot take one back. A node that is starting waits for that answer.
func (n *Node) checkMayExceedLogout(ctx context.Context) error {
	ctx, cancel, _ := bounded(ctx)
	defer cancel()
	select {
	case <-n.readyCh:
	case <-ctx.Done():
	case <-n.alive.Done():
	}

	switch s := n.linkState.Load(); {
	case s.report.LogoutsOnly:
		return replica.ErrLogoutsOnly
	case !s.ready:
		return fmt.Errorf("%w: no parent has stated yet whether followers may revoke a client, a key or an issuer%s",
			rescind.ErrNotReady, n.why())
	}
	return nil
}

// send sends q to a member and waits for the receipt. For apply, see writes.add.
func (n *Node) send(ctx context.Context, q *request, apply func()) (rescind.Receipt, error) {
	ctx, cancel, remaining := bounded(ctx)
	defer cancel()
	q.deadline = n.now().Steady + remaining
	r, err := n.ask(ctx, q, apply)
	switch {
	case err == nil:
		return r.Results()
	case !errors.Is(err, errNoAnswer):
		return rescind.Receipt{}, err
	case n.alive.Err() != nil:
		return rescind.Receipt{}, fmt.Errorf("%w: closed before a member had answered", rescind.ErrUnavailable)
	}
	return rescind.Receipt{}, fmt.Errorf("%w%s; the revocation is in effect at the follower that accepted it, "+
		"and is sent to a member as soon as one is reachable", rescind.ErrPending, n.why())
}

// handOverTime bounds how long Close waits for a member to store the pending revocations.
const handOverTime = 5 * time.Second

// handOver waits for the pending revocations to reach a member, and logs those that do not.
func (n *Node) handOver() {
	timeout := time.NewTimer(handOverTime)
	defer timeout.Stop()
	select {
	case <-n.writes.drain():
	case <-timeout.C:
	}
	if left, _, refusal := n.writes.backlog(); left > 0 {
		n.cfg.Logger.Error("shutting down with revocations that no member has stored; "+
			"their tokens stay valid until the logouts are repeated",
			"node", n.cfg.Name, "pending", left,
			"reason", cmp.Or(n.linkState.Load().trouble, refusal, "no member answered"))
	}
}

// Consume asks a member to consume a one-time token whose signature and times have been verified. It returns nil
// for the first use, and checks on this node reject the token from then on. The errors are those of
// cluster.Node.Consume. If the connection ends before the member answers, the error is rescind.ErrUndecided, and
// the token may have been consumed even though no request succeeded. If the parent is unreachable, or refuses the
// request because it is shutting down, the error is rescind.ErrUnavailable and the token has not been consumed.
func (n *Node) Consume(ctx context.Context, t rescind.Token, mode rescind.Mode) error {
	if err := n.accepting(); err != nil {
		return err
	}
	if !mode.Valid() {
		return &rescind.InvalidError{Field: "mode", Problem: "must be available or strict"}
	}
	key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: t.Issuer, ID: t.ID}
	if err := key.Validate(); err != nil {
		return err
	}
	if n.replica.Policy().StrictChecks { // The member may have another policy.
		if err := n.replica.Usable(&t, n.Digest(key)); err != nil {
			return err
		}
	}
	session := n.replica.SessionRecord(&t, n.wallClock())
	u := &follow.Use{IssuedAt: t.IssuedAt, ExpiresAt: t.ExpiresAt, Mode: mode, Session: session}
	for _, f := range n.Explain(t) { // the jti comes first
		if _, used := f.Record.Use(); f.Covers && used {
			return rescind.ErrConsumed
		}
		if f.Covers { // reject here, because the members may not have this revocation yet
			return rescind.ErrRevoked
		}
		if f.Digest != (rescind.Digest{}) {
			u.Digests = append(u.Digests, n.Digest(rescind.Key{Scope: f.Scope, Issuer: t.Issuer, ID: t.Value(f.Scope)}))
		}
	}
	if d, ok := n.set.LegacyDigest(key); ok {
		u.Digests = append(u.Digests, d)
	}
	r, err := n.use(ctx, u)
	if err != nil {
		return err
	}
	if r.Record.Digest != (rescind.Digest{}) {
		n.replica.Merge(r.Record, true)
	}
	return r.Err()
}

// use sends u to a member. It never retries.
func (n *Node) use(ctx context.Context, u *follow.Use) (*follow.Receipt, error) {
	if s := n.linkState.Load(); s.state != follow.Following {
		return nil, fmt.Errorf("%w: no member is reachable%s; the token has not been consumed",
			rescind.ErrUnavailable, n.why())
	}
	ctx, cancel, remaining := bounded(ctx)
	defer cancel()
	u.Wait = membersShare(remaining)
	r, err := n.ask(ctx, &request{use: u}, nil)
	if errors.Is(err, errNoAnswer) {
		return nil, fmt.Errorf("%w: no member has answered in time%s; the token may have been consumed",
			rescind.ErrUndecided, n.why())
	}
	return r, err
}

func (n *Node) accepting() error {
	switch s := n.linkState.Load(); {
	case n.alive.Err() != nil:
		return rescind.ErrClosed
	case s.clockOff != 0: // a wrong clock would give the record wrong timestamps
		return fmt.Errorf("%w: its clock is %v off its parent's", rescind.ErrNotReady, s.clockOff.Abs().Round(time.Second))
	}
	return nil
}

// why returns the reason that no parent is reachable, in parentheses for appending to an error, or "".
func (n *Node) why() string {
	if t := n.linkState.Load().trouble; t != "" {
		return " (" + t + ")"
	}
	return ""
}

// bounded gives ctx a deadline if it has none, and returns the time that remains until the deadline.
func bounded(ctx context.Context) (context.Context, context.CancelFunc, time.Duration) {
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(memberWait)
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	return ctx, cancel, min(time.Until(deadline), rescind.MaxLifetimeLimit) // Callers compute with the duration.
}

// membersShare returns how much of the caller's remaining time a member may take. The rest lets the member's answer
// arrive before the caller's deadline.
func membersShare(remaining time.Duration) time.Duration { return remaining * 9 / 10 }

// errNoAnswer is the error of a request that was queued and not answered in time.
var errNoAnswer = errors.New("no answer")

// ask queues q and waits for the answer, the end of ctx, or the end of the node.
func (n *Node) ask(ctx context.Context, q *request, apply func()) (*follow.Receipt, error) {
	if err := n.writes.add(q, apply); err != nil {
		return nil, err
	}
	select {
	case r := <-q.answer:
		return r, nil
	case <-ctx.Done():
	case <-n.alive.Done():
	}
	n.writes.abandon(q)
	return nil, errNoAnswer
}

// relayForwarder forwards the requests of a relay's followers to the relay's parent.
type relayForwarder struct{ n *Node }

func (f relayForwarder) Write(ctx context.Context, w *follow.Write) *follow.Receipt {
	if f.n.cfg.Limits.LogoutsOnly && !f.n.replica.IsLogout(w.Record, f.n.now().Wall) {
		return follow.Outcome(replica.ErrLogoutsOnly)
	}
	up := *w
	up.Ack = f.n.replica.Ack(w.Ack)
	return follow.ReceiptOf(f.n.write(ctx, &request{write: &up}, nil))
}

func (f relayForwarder) Use(ctx context.Context, u *follow.Use) *follow.Receipt {
	if f.n.cfg.Limits.LogoutsOnly && !f.n.replica.IsPlainUse(u.Digests, u.Session) {
		return follow.Outcome(replica.ErrLogoutsOnly)
	}
	up := *u
	r, err := f.n.use(ctx, &up)
	if err != nil {
		return follow.Outcome(err)
	}
	return r
}
