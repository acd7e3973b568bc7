package sqllog

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"rescind"
)

const (
	// claimTimeout limits the wait for a decision. It is far below the margin by which a claim outlives its token.
	claimTimeout = 5 * time.Second

	// maxBatch is how many claims can share a statement.
	maxBatch = 128
)

// claim is a request to decide the use of a one-time token, or the value of a counter.
type claim struct {
	record rescind.Record
	digest []byte // This is the key of the claim's row.
	caller context.Context

	outcome *decision // Only decideClaims uses this field. It is nil until the claim is decided.

	// The channel has no buffer, so a successful send proves that the caller has the decision.
	decided chan decision
}

// decision is the outcome of a claim. Unless err is nil, the claim may or may not be stored.
type decision struct {
	hasWon bool
	winner rescind.Millis
	err    error
}

func (c *claim) isCounter() bool {
	_, isCounter := c.record.Counter()
	return isCounter
}

// losesTo reports whether a row with the given value refuses c.
func (c *claim) losesTo(held rescind.Millis) bool {
	return !c.isCounter() || c.record.IssuedBefore <= held
}

// deliver hands a decision to the caller. It returns false if the caller has gone.
func (c *claim) deliver(d decision) bool {
	select {
	case c.decided <- d:
		return true
	case <-c.caller.Done():
		return false
	}
}

// Claim tries to store r, which records a one-time token's use or a counter's value. A use wins if it is the token's
// first. A value wins if it exceeds all earlier values. winner is the IssuedBefore of the winning claim.
//
// An error matches rescind.ErrUndecided. Unless the token has expired, the Log then withdraws the claim, so that a
// retry can win. If that fails too, the claim may stay stored, unless the error also matches rescind.ErrNotConsumed.
func (l *Log) Claim(ctx context.Context, r rescind.Record) (hasWon bool, winner rescind.Millis, err error) {
	_, outage := l.Trouble()
	if err := cmp.Or(outage, l.failure.Load().lasting(l.cfg.Steady())); err != nil {
		return false, 0, fmt.Errorf("%w: %w", rescind.ErrNotConsumed, err)
	}

	limited, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	explainEnd := func() error { return cmp.Or(ctx.Err(), l.db.ExplainDelay()) }
	c := &claim{record: r, digest: r.Digest.Append(nil), caller: limited, decided: make(chan decision)}
	select {
	case l.claims <- c:
	case <-limited.Done():
		return false, 0, fmt.Errorf("%w: %w", rescind.ErrNotConsumed, explainEnd())
	}

	var d decision
	select {
	case d = <-c.decided:
	case <-limited.Done():
		d.err = limited.Err()
	}
	if d.err != nil && limited.Err() != nil {
		d.err = explainEnd()
	}

	hasExpired := l.cfg.Now().After(r.ExpiresAt.Time().Add(rescind.MaxLeeway))
	switch {
	case d.err != nil:
		return false, 0, fmt.Errorf("%w: %w", rescind.ErrUndecided, d.err)
	case d.hasWon && hasExpired: // An earlier claim may have been deleted.
		return false, 0, fmt.Errorf("%w: the token expired during the request", rescind.ErrUndecided)
	}
	return d.hasWon, d.winner, nil
}

// decideClaims decides claims until ctx ends. Claims that wait at the same time share their statements. It decides one
// batch at a time, so that a commit waits behind at most one statement, and so that a retry comes after the withdrawal
// of its predecessor.
func (l *Log) decideClaims(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case first := <-l.claims:
			l.answerAll(ctx, l.withWaiting(first))
		}
	}
}

// withWaiting returns first, and the claims that wait behind it.
func (l *Log) withWaiting(first *claim) []*claim {
	claims := []*claim{first}
	for len(claims) < maxBatch {
		select {
		case c := <-l.claims:
			claims = append(claims, c)
		default:
			return claims
		}
	}
	return claims
}

// answerAll answers claims in as few batches as it can. A claim that loses to the row of an earlier batch needs no
// statement, so a flood of one token does not hold up the others.
func (l *Log) answerAll(ctx context.Context, waiting []*claim) {
	rows := map[rescind.Digest]rescind.Millis{}
	for len(waiting) > 0 {
		var batch, later []*claim
		for _, c := range waiting {
			held, isHeld := rows[c.record.Digest]
			switch {
			case c.caller.Err() != nil: // Nothing is stored, so nothing needs to be withdrawn.
			case isHeld && c.losesTo(held):
				c.deliver(decision{winner: held})
			case c.fits(batch):
				batch = append(batch, c)
			default:
				later = append(later, c)
			}
		}

		for _, c := range l.answer(ctx, batch) {
			rows[c.record.Digest] = c.outcome.winner
		}
		waiting = later
	}
}

// fits reports whether c can join a batch, which has only uses or only counters, and no digest twice.
func (c *claim) fits(batch []*claim) bool {
	isTwin := func(other *claim) bool { return other.record.Digest == c.record.Digest }
	return len(batch) == 0 || (c.isCounter() == batch[0].isCounter() && !slices.ContainsFunc(batch, isTwin))
}

// answer decides a batch, and returns the claims whose outcome is final. It withdraws each claim that may be stored,
// unless its caller learns that it has won. Nobody has then acted on it.
func (l *Log) answer(ctx context.Context, batch []*claim) (final []*claim) {
	// All replicas lock the rows in this order, so their statements do not deadlock.
	slices.SortFunc(batch, func(a, b *claim) int { return bytes.Compare(a.digest, b.digest) })

	wanted, cancel := whileAnyWaits(ctx, batch)
	defer cancel()
	nonce := newNonce()
	err := l.decide(wanted, batch, nonce)

	var unused []*claim
	for _, c := range batch {
		d := *cmp.Or(c.outcome, &decision{err: err})
		if isDelivered := c.deliver(d); d.err != nil || (d.hasWon && !isDelivered) {
			unused = append(unused, c)
		} else {
			final = append(final, c)
		}
	}
	if len(unused) > 0 {
		l.withdraw(ctx, unused, nonce)
	}
	return final
}

// whileAnyWaits returns a context that also ends when the callers of all claims have gone.
func whileAnyWaits(ctx context.Context, claims []*claim) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	var gone atomic.Int32
	var stops []func() bool
	for _, c := range claims {
		stops = append(stops, context.AfterFunc(c.caller, func() {
			if int(gone.Add(1)) == len(claims) {
				cancel()
			}
		}))
	}
	return ctx, func() {
		for _, stop := range stops {
			stop()
		}
		cancel()
	}
}
