package sqllog

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"rescind"
	"rescind/internal/base/retry"
	"rescind/internal/storage/sqldb"
)

// newNonce returns the mark for the rows of one batch. If a statement stores only some of its claims, or its answer is
// lost, the mark shows which rows are the batch's own. The nonce 0 marks a counter whose claim was withdrawn.
func newNonce() int64 { return rand.Int64() | 1 }

// decide gives each claim of a batch its outcome. If it returns an error, some claims have none.
func (l *Log) decide(ctx context.Context, batch []*claim, nonce int64) error {
	open := slices.Clone(batch)
	pauses := retry.Backoff(50*time.Millisecond, maxPause)
	for len(open) > 0 {
		err := l.tryClaims(ctx, open, nonce)
		tried := len(open)
		open = slices.DeleteFunc(open, func(c *claim) bool { return c.outcome != nil })
		if err == nil && len(open) == tried {
			err = sqldb.ErrConflict // The rows have changed between the statements.
		}
		if err != nil && (NeedsOperator(err) || !retry.Pause(ctx, pauses.NextBackOff())) {
			return err
		}
	}
	return nil
}

// tryClaims writes the claims, and gives an outcome to each one that has won or lost. The others need another attempt,
// as when one duplicate has made MySQL refuse the whole insert.
func (l *Log) tryClaims(ctx context.Context, claims []*claim, nonce int64) error {
	var values, expiries sqldb.List
	for _, c := range claims {
		values = append(values, int64(c.record.IssuedBefore))
		expiries = append(expiries, c.record.ExpiresAt.Add(rescind.RetentionMargin).Time().Unix()+1)
	}
	args := []any{digestsOf(claims), nonce, values, expiries}

	var changed int64
	var err error
	if claims[0].isCounter() {
		changed, err = l.write(ctx, raiseClaims, args...)
	}
	if changed == 0 && err == nil {
		changed, err = l.write(ctx, insertClaims, args...)
	}
	switch {
	case err != nil:
		return err
	case changed != int64(len(claims)):
		return l.readOutcomes(ctx, claims, nonce)
	}

	for _, c := range claims {
		c.outcome = &decision{hasWon: true, winner: c.record.IssuedBefore}
	}
	return nil
}

// readOutcomes gives an outcome to each claim whose row is its own, or refuses it.
func (l *Log) readOutcomes(ctx context.Context, claims []*claim, nonce int64) error {
	var digest []byte
	var held, heldNonce int64
	rows := map[string]decision{}
	err := l.writing.do(ctx, func() error {
		_, err := l.db.query(ctx, readClaims, []any{digestsOf(claims)}, []any{&digest, &held, &heldNonce}, func() error {
			rows[string(digest)] = decision{hasWon: heldNonce == nonce, winner: rescind.Millis(held)}
			return nil
		})
		return err
	})
	if err != nil {
		return err
	}

	for _, c := range claims {
		if row, exists := rows[string(c.digest)]; exists && (row.hasWon || c.losesTo(row.winner)) {
			c.outcome = &row
		}
	}
	return nil
}

// withdraw undoes those of the claims that are stored. A counter goes back by one, which frees its value and no earlier
// one that has won.
func (l *Log) withdraw(ctx context.Context, claims []*claim, nonce int64) {
	ctx, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	undo := releaseClaims
	if claims[0].isCounter() {
		undo = lowerClaims
	}

	pauses := retry.Backoff(50*time.Millisecond, maxPause)
	for {
		// Unlike Log.write, this does not take a conflict for success. On Galera, a conflict rolls the statement back.
		err := l.writing.do(ctx, func() error {
			_, err := l.db.exec(ctx, undo, digestsOf(claims), nonce)
			return err
		})
		if err == nil || NeedsOperator(err) {
			return
		}
		if !retry.Pause(ctx, pauses.NextBackOff()) {
			return
		}
	}
}

func digestsOf(claims []*claim) (digests sqldb.List) {
	for _, c := range claims {
		digests = append(digests, c.digest)
	}
	return digests
}
