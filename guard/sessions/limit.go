package sessions

import (
	"context"
	"slices"

	"rescind"
	"rescind/internal/sessionstore"
)

// admit stores the row of a login, and then ends the user's sessions beyond Config.MaxPerUser.
//
// That order needs no lock. A login ends a session only if it sees enough newer ones, so the newest always survive. Of
// simultaneous logins, the last to insert its row sees all rows, so no other session survives.
func (m *Manager) admit(ctx context.Context, row sessionstore.Row) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx)
	if err := m.store.Insert(ctx, row); err != nil {
		return err
	}

	err := m.enforceLimit(ctx, row.User)
	if err != nil {
		// No client gets the tokens of this row. If it stays, it only takes a place until later logins displace it.
		_ = m.store.Delete(ctx, []string{row.ID})
	}
	return err
}

// enforceLimit ends the sessions that a user has too many.
//
// Their records last only as long as their access tokens, so that logins cannot fill the list. The rows are therefore
// closed first: no refresh can then mint a token that outlives its record, and no crash can revive a session.
func (m *Manager) enforceLimit(ctx context.Context, user string) error {
	surplus, err := m.surplusOf(ctx, user)
	if err != nil || len(surplus) == 0 {
		return err
	}
	if m.lacksCapacityFor(surplus) {
		return rescind.ErrFull
	}
	for _, revocation := range m.briefRevocationsOf(surplus) {
		if err := m.host.Logouts.Charge(user, revocation); err != nil {
			return err
		}
	}
	if err := m.store.Close(ctx, idsOf(surplus)); err != nil {
		return err
	}

	// Only a closed row shows for certain when the session's last access token expires.
	rows, err := m.rowsOf(ctx, user)
	if err != nil {
		return err
	}
	closed := slices.DeleteFunc(rows, isOpen)
	return m.revokeAndDelete(ctx, m.briefRevocationsOf(closed), closed, "too many sessions")
}

// lacksCapacityFor reports whether the list is full, although ending an open row needs a record. The login fails
// in that case, so it must not close the row of a session that still works.
func (m *Manager) lacksCapacityFor(rows []sessionstore.Row) bool {
	node := m.host.Logouts.Abilities.Capacity
	if node == nil || node.FreeCapacity() > 0 {
		return false
	}
	needsRecord := func(row sessionstore.Row) bool { return isOpen(row) && !isLongPast(row.AccessUntil) }
	return slices.ContainsFunc(rows, needsRecord)
}

// surplusOf returns the rows that a login must remove. They include the rows that a failed call has left closed. The
// rows of other ended sessions are left to the sweep, unless the user has too many rows.
func (m *Manager) surplusOf(ctx context.Context, user string) ([]sessionstore.Row, error) {
	rows, err := m.rowsOf(ctx, user)
	if err != nil {
		return nil, err
	}
	live, ended, err := m.separate(rows)
	if err != nil {
		return nil, err
	}

	if len(rows) <= maxRowsPerUser {
		ended = slices.DeleteFunc(ended, isOpen)
	}
	displaced := live[min(len(live), m.config.MaxPerUser):]
	return slices.Concat(displaced, ended), nil
}

// briefRevocationsOf returns the revocations that end the access tokens of rows, and last no longer than those tokens.
func (m *Manager) briefRevocationsOf(rows []sessionstore.Row) []rescind.Revocation {
	var revocations []rescind.Revocation
	for _, row := range rows {
		if !isLongPast(row.AccessUntil) {
			revocation := m.revocationOf(row)
			revocation.ExpiresAt = m.recordExpiry(row.AccessUntil)
			revocations = append(revocations, revocation)
		}
	}
	return revocations
}

func isOpen(row sessionstore.Row) bool { return !row.IsClosed() }
