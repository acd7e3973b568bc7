package sqldb

import (
	"database/sql"
	"reflect"
	"sync"
	"time"
)

// The statistics of a pool do not show which of its connections change hands. Those of database/sql count a wait that
// timed out like one that succeeded. Those of pgxpool cannot tell one busy connection beside a migration tool from a
// pool that is busy as a whole. But both pools record when each connection was last returned, so this file reads those
// private fields, under the pool's own mutex. It thus needs neither a connection nor a place in the pool's queue.

// countMoving returns how many of the connections in use were returned to the pool, or opened, within stuckAfter.
// It returns 0 if this version of the pool has other fields. A pool that stays crowded then counts as stuck.
func (p *connections) countMoving() (count int) {
	defer func() { _ = recover() }() // Package reflect panics at an unknown field.
	if p.isLimitedByPgxpool(p.db.Stats()) {
		return p.native.countMoving()
	}
	return countMovingIn(p.db)
}

func countMovingIn(db *sql.DB) (count int) {
	pool := reflect.ValueOf(db)
	defer lockField(pool, "mu").Unlock()
	for key := range fieldOf(pool, "dep").Seq() { // The keys are the open connections and the prepared statements.
		conn := key.Elem()
		if inUse := fieldOf(conn, "inUse"); !inUse.IsValid() || !inUse.Bool() {
			continue
		}
		returnedAt := unlocked(fieldOf(conn, "returnedAt")).Interface().(time.Time)
		if time.Since(returnedAt) < stuckAfter {
			count++
		}
	}
	return count
}

func (p *pgxpool) countMoving() (count int) {
	const acquired = 2 // This is resourceStatusAcquired of package puddle, on which pgxpool is built.
	type resource interface{ IdleDuration() time.Duration }

	pool := fieldOf(reflect.ValueOf(p.pool), "p")
	defer lockField(pool, "mux").Unlock()
	for _, conn := range unlocked(fieldOf(pool, "allResources")).Seq2() {
		if fieldOf(conn, "status").Uint() == acquired && conn.Interface().(resource).IdleDuration() < stuckAfter {
			count++
		}
	}
	return count
}

// lockField locks the mutex in a private field, and returns it.
func lockField(owner reflect.Value, name string) sync.Locker {
	mutex := unlocked(fieldOf(owner, name)).Addr().Interface().(sync.Locker)
	mutex.Lock()
	return mutex
}
