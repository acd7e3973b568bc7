package sessions

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/storage/sessionstore"
	"rescind/internal/tokens/sessiontoken"
	"rescind/token"
)

var errSuspended = problem.Refuse(problem.ErrSubjectSuspended, "revocation", "the user is suspended")

// Session is one login of a user. Device and IP come from the client, so escape them like any input.
type Session struct {
	ID          string    `json:"id"` // The access tokens have it in the claim sid. It is not a secret.
	Device      string    `json:"device"`
	IP          string    `json:"ip"`
	LoggedInAt  time.Time `json:"logged_in_at"`
	RefreshedAt time.Time `json:"refreshed_at"` // It is the time of the login until the first refresh.
}

// List returns the live sessions of a user, the newest first.
func (m *Manager) List(ctx context.Context, user string) ([]Session, error) {
	if err := checkUser(user); err != nil {
		return nil, err
	}
	rows, err := m.rowsOf(ctx, user)
	if err != nil {
		return nil, err
	}
	live, _, err := m.separate(rows)
	if err != nil {
		return nil, err
	}

	sessions := make([]Session, 0, len(live))
	for _, row := range live {
		sessions = append(sessions, Session{
			ID:          row.ID,
			Device:      row.Device,
			IP:          row.IP,
			LoggedInAt:  row.LoggedInAt.Time(),
			RefreshedAt: row.RefreshedAt.Time(),
		})
	}
	return sessions, nil
}

// rowOf returns the row of a session, or sessiontoken.ErrEnded.
func (m *Manager) rowOf(ctx context.Context, id string) (sessionstore.Row, error) {
	row, found, err := m.store.Get(ctx, id)
	if err == nil && (!found || m.isForeign(row)) {
		return sessionstore.Row{}, sessiontoken.ErrEnded
	}
	return row, err
}

// rowsOf returns the rows of a user, the newest first. It omits foreign rows, and those of failed logins.
func (m *Manager) rowsOf(ctx context.Context, user string) ([]sessionstore.Row, error) {
	rows, err := m.store.OfUser(ctx, user)
	return slices.DeleteFunc(rows, m.isOmitted), err
}

func (m *Manager) isOmitted(row sessionstore.Row) bool {
	return m.isForeign(row) || m.failedLogins.has(row.ID)
}

// separate divides rows into those of live sessions and the others, and keeps their order.
func (m *Manager) separate(rows []sessionstore.Row) (live, ended []sessionstore.Row, _ error) {
	for _, row := range rows {
		err := m.checkLive(row)
		switch token.Status(err) {
		case http.StatusOK:
			live = append(live, row)
		case http.StatusUnauthorized:
			ended = append(ended, row)
		default:
			return nil, nil, err
		}
	}
	return live, ended, nil
}

// checkLive returns nil for a live session. The error has the status 401 if the session has ended, and 503 if this
// replica cannot know. The list is asked first, because it also reports a clock that cannot be trusted.
func (m *Manager) checkLive(row sessionstore.Row) error {
	if err := m.askList(row); err != nil {
		return err
	}
	if m.timeoutOf(row) <= rescind.MillisOf(time.Now()) {
		return errTimedOut
	}
	if row.IsClosed() || m.isClientRevoked(row) {
		return sessiontoken.ErrEnded
	}
	return nil
}

// askList returns an error if the list refuses the session, or refuses the tokens that its user got at the login.
func (m *Manager) askList(row sessionstore.Row) (err error) {
	for _, issuer := range m.issuerNames() {
		lookup := rescind.Token{Issuer: issuer, Session: row.ID, Subject: row.User, IssuedAt: row.LoggedInAt}
		verdict := m.guard.Node().Check(lookup)
		if verdict != rescind.Revoked {
			err = cmp.Or(err, token.VerdictError(verdict))
			continue
		}
		if _, isSuspended := m.host.Logouts.Node.SuspendedUntil(issuer, row.User); isSuspended {
			return errSuspended
		}
		return token.VerdictError(verdict)
	}
	return err
}

// isClientRevoked reports whether the list refuses a session because of the client that its Options.Claims name.
func (m *Manager) isClientRevoked(row sessionstore.Row) bool {
	return m.refusesClient(row, row.LoggedInAt)
}

// refusesClient reports whether the list refuses a token of the session's client that was issued at the given time.
func (m *Manager) refusesClient(row sessionstore.Row, issuedAt rescind.Millis) bool {
	return m.refusesOneOf(m.clientsOf(row), issuedAt)
}

func (m *Manager) refusesOneOf(clients []string, issuedAt rescind.Millis) bool {
	for _, client := range clients {
		for _, issuer := range m.issuerNames() {
			lookup := rescind.Token{Issuer: issuer, ClientID: client, IssuedAt: issuedAt}
			if m.guard.Node().Check(lookup) == rescind.Revoked {
				return true
			}
		}
	}
	return false
}
