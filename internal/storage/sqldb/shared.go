package sqldb

import (
	"database/sql"
	"runtime"
	"sync"
	"sync/atomic"
	"weak"
)

// shared is what belongs to the application's pool, which the list and the sessions use without knowing of each other.
type shared struct {
	backlog  backlog
	logins   logins
	topology atomic.Pointer[topology] // The pointer is nil until the first survey, and always for PostgreSQL.
}

// allShared maps a weak pointer to a *sql.DB to its *shared.
var allShared sync.Map

func sharedOf(db *sql.DB) *shared {
	key := weak.Make(db)
	s, wasKnown := allShared.LoadOrStore(key, new(shared))
	if !wasKnown && db != nil {
		runtime.AddCleanup(db, allShared.Delete, any(key))
	}
	return s.(*shared)
}
