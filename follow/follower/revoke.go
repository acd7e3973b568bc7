package follower

import (
	"context"
	"fmt"
	"time"

	"rescind"
	"rescind/follow"
	"rescind/internal/layout"
)

// memberWait is how long a caller waits for a member whose context has no deadline.
const memberWait = 5 * time.Second

// Revoke puts a revocation in force here at once, has a member make it durable and spread
// it, and returns that member's receipt. ack counts members: AckLocal is the one that
// takes it.
//
// Errors: *rescind.InvalidError; rescind.ErrUnconfirmed, beside a receipt, where too few
// members have acknowledged in time; and those of the member's Revoke. It matches
// rescind.ErrPending where no member has answered: then the revocation is in force
// here, and is asked for again until a member has it, for as long as this process runs.
func (n *Node) Revoke(ctx context.Context, rev rescind.Revocation, ack rescind.Ack) (rescind.Receipt, error) {
	if err := n.accepting(); err != nil {
		return rescind.Receipt{}, err
	}
	if err := rev.Key.Validate(); err != nil {
		return rescind.Receipt{}, err
	}
	if err := ack.Validate(); err != nil {
		return rescind.Receipt{}, err
	}
	before, expires, err := rev.Times(time.Now(), n.cfg.MaxLifetime)
	if err != nil {
		return rescind.Receipt{}, err
	}
	if rev.ExpiresAt.IsZero() {
		expires = layout.RoundExpiry(expires, n.cfg.MaxLifetime)
	}
	record := n.accept(rescind.Record{Digest: n.set.Digest(rev.Key), IssuedBefore: before, ExpiresAt: expires})
	if n.feed != nil {
		n.feed.Append(record)
	}
	return n.write(
		ctx,
		&question{write: &follow.Write{Record: record, Administrator: rescind.ByAdministrator(ctx), Ack: ack}},
	)
}

// write asks the members for a revocation that is in force where a caller wanted it.
func (n *Node) write(ctx context.Context, q *question) (rescind.Receipt, error) {
	ctx, cancel, wait := bounded(ctx)
	defer cancel()
	q.write.Wait = wait
	r, err := n.ask(ctx, q)
	if err != nil && n.alive.Err() != nil {
		return rescind.Receipt{}, fmt.Errorf("%w: closed before a member had answered", rescind.ErrUnavailable)
	} else if err != nil {
		return rescind.Receipt{}, fmt.Errorf("%w%s; the revocation is in force where it was asked for, "+
			"and goes to the members as soon as one is reached", rescind.ErrPending, n.why())
	}
	return r.Results()
}

// Consume has a member use up a one-time token whose signature and times have been
// verified. It returns nil for the first use, and from then on checks refuse the token,
// here at once. Errors are those of cluster.Node, and rescind.ErrUndecided where the
// connection ended before the answer: the token may have been consumed then, without a winner.
func (n *Node) Consume(ctx context.Context, t rescind.Token, mode rescind.Mode) error {
	if err := n.accepting(); err != nil {
		return err
	}
	if !mode.Valid() {
		return &rescind.InvalidError{Field: "mode", Problem: "must be available or strict"}
	}
	if err := (rescind.Key{Scope: rescind.ScopeJTI, Issuer: t.Issuer, ID: t.ID}).Validate(); err != nil {
		return err
	}
	u := &follow.Use{IssuedAt: t.IssuedAt, ExpiresAt: t.ExpiresAt, Mode: mode, Session: n.sessionOf(&t)}
	for _, f := range n.Explain(t) { // the jti comes first
		if _, used := f.Record.Use(); f.Covers && used {
			return rescind.ErrConsumed
		}
		if f.Covers { // members may not know it yet
			return rescind.ErrRevoked
		}
		if f.Digest != (rescind.Digest{}) {
			u.Digests = append(u.Digests, f.Digest)
		}
	}
	r, err := n.use(ctx, u)
	if err != nil {
		return err
	}
	if r.Record.Digest != (rescind.Digest{}) {
		n.accept(r.Record)
	}
	return r.Err()
}

// use asks a member, once.
func (n *Node) use(ctx context.Context, u *follow.Use) (*follow.Receipt, error) {
	if s := n.standing.Load(); s.state != follow.Following {
		return nil, fmt.Errorf("%w: no member is reachable%s; the token has not been consumed",
			rescind.ErrUnavailable, n.why())
	}
	ctx, cancel, wait := bounded(ctx)
	defer cancel()
	u.Wait = wait
	r, err := n.ask(ctx, &question{use: u})
	if err != nil {
		return nil, fmt.Errorf("%w: no member has answered in time%s; the token may have been consumed",
			rescind.ErrUndecided, n.why())
	}
	return r, nil
}

// sessionOf returns the revocation of t's session, in case the token is used twice, or a
// record without a digest.
func (n *Node) sessionOf(t *rescind.Token) rescind.Record {
	rev := rescind.Revocation{Key: rescind.Key{Scope: rescind.ScopeSID, Issuer: t.Issuer, ID: t.Session}}
	if rev.Validate() != nil {
		return rescind.Record{}
	}
	before, expires, err := rev.Times(time.Now(), n.cfg.MaxLifetime)
	if err != nil {
		return rescind.Record{}
	}
	return rescind.Record{Digest: n.set.Digest(rev.Key), IssuedBefore: before, ExpiresAt: expires}
}

func (n *Node) accepting() error {
	switch s := n.standing.Load(); {
	case n.alive.Err() != nil:
		return rescind.ErrClosed
	case s.clockOff != 0: // "now" would be wrong
		return fmt.Errorf("%w: its clock is %v off its parent's", rescind.ErrNotReady, s.clockOff.Abs().Round(time.Second))
	}
	return nil
}

// why returns what is known of the reason why no parent answers, to be put into brackets.
func (n *Node) why() string {
	if t := n.standing.Load().trouble; t != "" {
		return " (" + t + ")"
	}
	return ""
}

// bounded gives ctx a deadline if it has none, and says how far away that is. The members
// get a little less, so that their answer is in time.
func bounded(ctx context.Context) (context.Context, context.CancelFunc, time.Duration) {
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(memberWait)
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	return ctx, cancel, time.Until(deadline) * 9 / 10
}

// ask hands a question to the link and waits for the answer, or the end of ctx.
func (n *Node) ask(ctx context.Context, q *question) (*follow.Receipt, error) {
	q.answer = make(chan *follow.Receipt, 1)
	select {
	case n.asks <- q:
	case <-n.alive.Done():
		return nil, context.Cause(n.alive)
	}
	select {
	case r := <-q.answer:
		return r, nil
	case <-ctx.Done():
		q.gone.Store(true)
		return nil, context.Cause(ctx)
	case <-n.alive.Done():
		return nil, context.Cause(n.alive)
	}
}

// throughMe passes on what followers of a relay ask of the members.
type throughMe struct{ n *Node }

func (t throughMe) Write(ctx context.Context, w *follow.Write) *follow.Receipt {
	up := *w
	return follow.ReceiptOf(t.n.write(ctx, &question{write: &up, passed: true}))
}

func (t throughMe) Use(ctx context.Context, u *follow.Use) *follow.Receipt {
	up := *u
	r, err := t.n.use(ctx, &up)
	if err != nil {
		return follow.Outcome(err)
	}
	return r
}
