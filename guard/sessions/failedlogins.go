package sessions

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"rescind/internal/base/retry"
)

const (
	// maxFailedLogins bounds the failed logins that a replica remembers. In a long outage, it keeps the first ones,
	// whose statements were the most likely to reach the database.
	maxFailedLogins = 1024

	// A replica looks for the rows of failed logins this often. It gives up on a row once it has looked maxLooks times
	// while the database was committing again.
	lookEvery = 500 * time.Millisecond
	maxLooks  = 120
)

// failedLogins holds the sessions whose tokens no client has received, although their rows may exist. Such a row would
// show as a device, and would take the place of a real one.
//
// Deleting the row once is not enough. A commit that waits for a standby is invisible until that standby returns.
type failedLogins struct {
	added chan struct{} // A signal wakes deleteFailedLoginsUntilClosed.

	mu      sync.Mutex // mu guards the fields below.
	byID    map[string]*failedLogin
	commits uint64 // This many logins have stored their rows.
}

type failedLogin struct {
	commits uint64 // This was failedLogins.commits at the failure.
	looks   int
}

func newFailedLogins() *failedLogins {
	return &failedLogins{added: make(chan struct{}, 1), byID: map[string]*failedLogin{}}
}

func (f *failedLogins) add(id string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.byID) < maxFailedLogins {
		f.byID[id] = &failedLogin{commits: f.commits}
	}
	select {
	case f.added <- struct{}{}:
	default:
	}
}

func (f *failedLogins) has(id string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.byID[id] != nil
}

func (f *failedLogins) ids() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Collect(maps.Keys(f.byID))
}

// noteCommit notes that the database has committed the row of a login.
func (f *failedLogins) noteCommit() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.commits++
}

// noteLook forgets the deleted rows, and those that are now unlikely to appear.
func (f *failedLogins) noteLook(deleted []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, id := range deleted {
		delete(f.byID, id)
	}
	for id, login := range f.byID {
		if f.commits > login.commits {
			login.looks++
		}
		if login.looks >= maxLooks {
			delete(f.byID, id)
		}
	}
}

// deleteFailedLoginsUntilClosed deletes the rows of failed logins as they appear. It tries a last time when ctx ends.
func (m *Manager) deleteFailedLoginsUntilClosed(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-m.failedLogins.added:
		}
		for len(m.failedLogins.ids()) > 0 && retry.Pause(ctx, lookEvery) {
			m.deleteFailedLogins(ctx)
		}
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lookEvery)
	defer cancel()
	m.deleteFailedLogins(ctx)
}

// deleteFailedLogins logs no error, because the failed logins have reported the outage.
func (m *Manager) deleteFailedLogins(ctx context.Context) {
	rows, err := m.store.GetAll(ctx, m.failedLogins.ids())
	existing := idsOf(rows)
	if err == nil && len(existing) > 0 {
		err = m.store.Delete(ctx, existing)
	}
	if err == nil {
		m.failedLogins.noteLook(existing)
	}
}
