package sessions

import (
	"context"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/storage/sessionstore"
	"rescind/token"
)

var errTimedOut = problem.Refuse(token.ErrExpired, "time", "the session has timed out; log in again")

// timeoutOf returns when a session times out unless it is refreshed. A longer Lifetime does not extend a session,
// because the records that end it might expire first. A shorter one applies at once.
func (m *Manager) timeoutOf(row sessionstore.Row) rescind.Millis {
	return min(m.ownTimeoutOf(row), m.hardTimeout(row.LoggedInAt))
}

// ownTimeoutOf is timeoutOf without the guard's present Lifetime.
func (m *Manager) ownTimeoutOf(row sessionstore.Row) rescind.Millis {
	if m.config.IdleLifetime == 0 {
		return row.ExpiresAt
	}
	return min(row.ExpiresAt, row.RefreshedAt.Add(m.config.IdleLifetime))
}

// hardTimeout returns when a session that began at login ends, however often it refreshes. The record of any later
// logout lasts at least until then.
func (m *Manager) hardTimeout(login rescind.Millis) rescind.Millis {
	return wholeSeconds(login.Add(m.host.Lifetime))
}

// mayRevive reports whether a longer IdleLifetime or Lifetime could revive a session that has timed out.
func mayRevive(row sessionstore.Row) bool {
	return isOpen(row) && row.ExpiresAt > rescind.MillisOf(time.Now())
}

// keepTimedOut makes a timeout final, whatever the later settings. Call it before the client learns of the timeout.
func (m *Manager) keepTimedOut(ctx context.Context, row sessionstore.Row) error {
	if !mayRevive(row) {
		return nil
	}
	return m.store.Close(ctx, []string{row.ID})
}
