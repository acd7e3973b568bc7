package sessions

import (
	"context"
	"errors"
	"slices"
	"time"

	"rescind"
	"rescind/internal/base/retry"
	"rescind/internal/storage/sessionstore"
	"rescind/token"
)

// Most logouts write only the list, so no query can find the rows of ended sessions. Each replica therefore walks
// through the table in small steps, and asks the list about each row. The more it deletes, the faster it walks.
const (
	sweepRows = 512 // One step reads this many rows.

	firstSweepPause    = 10 * time.Second // Some processes do not live much longer.
	shortestSweepPause = time.Second
	usualSweepPause    = time.Minute
	longestSweepPause  = time.Hour
)

// sweepUntilClosed deletes spent rows until ctx ends. It begins at a random place, so that replicas share the work.
func (m *Manager) sweepUntilClosed(ctx context.Context) {
	cursor := newRefreshToken().sessionID()
	pause := firstSweepPause
	for retry.Pause(ctx, retry.Jitter(pause)) {
		next, deleted, err := m.sweep(ctx, cursor)
		if err != nil && ctx.Err() == nil {
			m.logFailure("could not delete the rows of ended sessions; the sweep tries again in a minute", err)
		}
		m.failures.Flush(time.Now())

		cursor = next
		switch {
		case deleted > 0:
			pause = max(usualSweepPause/time.Duration(deleted), shortestSweepPause)
		case err == nil && cursor == "":
			// A busy table can also end with a step that deletes nothing. So only repeats lead to a long pause.
			pause = min(2*pause, longestSweepPause)
		default:
			pause = usualSweepPause
		}
	}
}

// sweep deletes the spent rows among those that follow cursor. It returns the next cursor, which is "" at the end of
// the table.
func (m *Manager) sweep(ctx context.Context, cursor string) (next string, deleted int, _ error) {
	rows, err := m.store.After(ctx, cursor, sweepRows)
	if err != nil {
		return cursor, 0, err
	}
	if len(rows) == sweepRows {
		next = rows[len(rows)-1].ID
	}

	// isSpent may wait for a lease. Skip the remaining rows once ctx has ended, so that the guard's Close does not wait
	// for them.
	spent := slices.DeleteFunc(rows, func(row sessionstore.Row) bool { return ctx.Err() != nil || !m.isSpent(row) })
	if err := m.store.Delete(ctx, idsOf(spent)); err != nil {
		return cursor, 0, err
	}
	return next, len(spent), nil
}

// isSpent reports whether a session has ended and all its access tokens have expired. Deleting its row then needs no
// record. Until then, a logout whose record is unconfirmed needs the row for its retry.
//
// isSpent ignores the guard's present Lifetime. Otherwise a script that opens the list with a short Lifetime would
// delete the application's sessions.
func (m *Manager) isSpent(row sessionstore.Row) bool {
	switch {
	case !m.host.Logouts.Node.KnowsTime(), !isLongPast(row.AccessUntil):
		return false
	case row.IsClosed(), isLongPast(row.ExpiresAt):
		return true
	case m.isForeign(row):
		return false
	}
	return isLongPast(m.ownTimeoutOf(row)) || errors.Is(m.askList(row), token.ErrRevoked) || m.isClientRevoked(row)
}

// isLongPast reports whether a time has passed at every replica, whatever its clock and its leeway.
func isLongPast(at rescind.Millis) bool {
	return at.Add(rescind.RetentionMargin) < rescind.MillisOf(time.Now())
}
