package sessions

// Only the list knows which sessions are live, so a login beyond the limit must ask it about each of the user's rows.
// Reading a thousand rows takes as long as twenty logins. A replica therefore remembers such a crowd of rows for a
// minute. Later logins read only the IDs, the new rows, and the rows that they may remove.
//
// A remembered row can only count as live, and never justifies its own removal. If another call has closed it, but has
// stored no record and left the row, it keeps its place for the rest of that minute.

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"rescind/internal/storage/sessionstore"
)

const (
	maxCrowds  = 16 // A crowd takes less than half a megabyte.
	crowdLasts = time.Minute
)

// crowd is what a replica remembers of one user's rows. It is immutable.
type crowd struct {
	rows   []*knownRow // The newest comes first.
	readAt time.Time   // All rows were read at this time or later.
}

// knownRow has those fields of a row that decide whether its session is live.
type knownRow struct {
	sessionstore.Row
	clients []string // They take the place of the claims.
}

// crowds holds the crowds by their user. The zero value is usable.
type crowds struct {
	mu     sync.Mutex
	byUser map[string]crowd
}

func (c crowd) isOutdated() bool { return time.Since(c.readAt) >= crowdLasts }

func (c *crowds) get(user string) (_ crowd, isKnown bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.byUser, func(_ string, known crowd) bool { return known.isOutdated() })
	known, isKnown := c.byUser[user]
	return known, isKnown
}

// put remembers a crowd, unless too many others are remembered.
func (c *crowds) put(user string, next crowd) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byUser == nil {
		c.byUser = map[string]crowd{}
	}
	if _, isKnown := c.byUser[user]; isKnown || len(c.byUser) < maxCrowds {
		c.byUser[strings.Clone(user)] = next // Some web frameworks reuse the memory of a request's strings.
	}
}

// contestedRowsOf returns at least those rows of a user that a login may have to remove, the newest first. staying is
// how many of the other rows take a place within the limit.
func (m *Manager) contestedRowsOf(
	ctx context.Context, user string, isOmitted func(sessionstore.Row) bool,
) (_ []sessionstore.Row, staying int, _ error) {
	if known, isKnown := m.crowds.get(user); isKnown {
		return m.updateCrowd(ctx, user, known, isOmitted)
	}
	if m.config.MaxPerUser <= sessionstore.FewRows {
		rows, err := m.store.OfUser(ctx, user)
		return rows, 0, err
	}

	tally, err := m.store.TallyOf(ctx, user)
	if mayHaveSurplus := tally.Rows > m.config.MaxPerUser || tally.HasClosed; !mayHaveSurplus || err != nil {
		return nil, 0, err
	}
	began := time.Now()
	rows, err := m.store.OfUser(ctx, user)
	if len(rows) > sessionstore.FewRows {
		m.crowds.put(user, crowd{rows: m.withRows(nil, rows), readAt: began})
	}
	return rows, 0, err
}

// updateCrowd is contestedRowsOf for a user whose rows are remembered.
func (m *Manager) updateCrowd(
	ctx context.Context, user string, known crowd, isOmitted func(sessionstore.Row) bool,
) (_ []sessionstore.Row, staying int, _ error) {
	ids, err := m.store.IDsOf(ctx, user)
	if err != nil {
		return nil, 0, err
	}
	toRead := make(map[string]bool, len(ids))
	for _, id := range ids {
		toRead[id] = true
	}
	present := slices.DeleteFunc(slices.Clone(known.rows), func(row *knownRow) bool { return !toRead[row.ID] })

	// A live row stays if it is within the limit even when all new rows and all rows before it are live too.
	places := m.config.MaxPerUser - (len(ids) - len(present))
	for _, row := range present {
		if isOmitted(row.Row) {
			delete(toRead, row.ID)
			continue
		}
		places--
		if places >= 0 && m.checkLive(row.Row) == nil && !m.refusesOneOf(row.clients, row.LoggedInAt) {
			delete(toRead, row.ID)
			staying++
		}
	}

	rows, err := m.store.GetAll(ctx, slices.Collect(maps.Keys(toRead)))
	if err != nil {
		return nil, 0, err
	}
	slices.SortFunc(rows, sessionstore.NewestFirst)
	unread := slices.DeleteFunc(present, func(row *knownRow) bool { return toRead[row.ID] })
	m.crowds.put(user, crowd{rows: m.withRows(unread, rows), readAt: known.readAt})
	return rows, staying, nil
}

// withRows inserts rows into known, and keeps its order.
func (m *Manager) withRows(known []*knownRow, rows []sessionstore.Row) []*knownRow {
	for _, row := range rows {
		next := &knownRow{Row: row, clients: m.clientsOf(row)}
		next.Device, next.IP, next.Salt, next.Claims = "", "", nil, noLoginClaims
		at, _ := slices.BinarySearchFunc(known, next, func(a, b *knownRow) int {
			return sessionstore.NewestFirst(a.Row, b.Row)
		})
		known = slices.Insert(known, at, next)
	}
	return known
}
