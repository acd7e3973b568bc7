// Package sqlmodel is a database in memory for tests that run in virtual time. It answers the statements that package
// sqllog sends to PostgreSQL, and has no table of sessions.
//
// The model recognises a statement by its text, and does what that statement is meant to do. It therefore says nothing
// about the SQL itself, which package e2e/sqlstore runs on real servers.
package sqlmodel

import (
	"context"
	"database/sql"
	"errors"
	"sync"
	"testing"
	"time"
)

// Database is one server. The zero value has no tables, and is ready for concurrent use.
type Database struct {
	mu       sync.Mutex // mu guards the fields below, and the faults of each Client.
	tables   Tables
	rowsRead int
}

// RowsRead returns how many rows the queries of all clients have returned. It leaves out the pages of registrations
// that a large fleet reads in the background, because each replica begins those at a random row.
func (d *Database) RowsRead() (rows int) {
	d.Change(func(*Tables) { rows = d.rowsRead })
	return rows
}

// Dump returns a copy of the tables.
func (d *Database) Dump() (dump Tables) {
	d.Change(func(t *Tables) { dump = t.Clone() })
	return dump
}

// Restore replaces the tables with a copy of dump, as a restore does, or a failover that loses rows.
func (d *Database) Restore(dump Tables) { d.Change(func(t *Tables) { *t = dump.Clone() }) }

// Change calls f while no statement runs.
func (d *Database) Change(f func(*Tables)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f(&d.tables)
}

// Client is one replica's link to a Database.
type Client struct {
	DB *sql.DB

	database *Database
	faults   Faults
}

// Faults are what is wrong with a Client's link. In the zero value, each statement succeeds within a millisecond.
type Faults struct {
	Delay    time.Duration // A statement takes effect at once, and its answer comes this much later.
	IsDown   bool          // Each statement fails.
	Err      error         // Each statement fails with this error, unless it is nil.
	IsSilent bool          // No statement takes effect or gets an answer.
	LoginErr error         // Each new connection fails with this error, unless it is nil.
}

// Connect returns a new Client, whose pool is closed when the test ends. With testing/synctest, call it in the bubble.
func (d *Database) Connect(t testing.TB) *Client {
	c := &Client{database: d}
	c.DB = sql.OpenDB(connection{client: c})
	t.Cleanup(func() { _ = c.DB.Close() }) // Closing a connection to the model cannot fail.
	return c
}

// SetFaults applies to the statements that begin from now on.
func (c *Client) SetFaults(f Faults) { c.database.Change(func(*Tables) { c.faults = f }) }

var errDown = errors.New("the database is down")

func (c *Client) run(ctx context.Context, text string, args []any) (result Result, err error) {
	var isSilent bool
	var delay time.Duration
	c.database.Change(func(t *Tables) {
		isSilent = c.faults.IsSilent
		delay = c.faults.Delay
		switch {
		case c.faults.IsDown:
			err = errDown
		case c.faults.Err != nil:
			err = c.faults.Err
		case !isSilent:
			result, err = t.Run(text, args)
		}
		if recognise(text).pattern != pageOfPeers {
			c.database.rowsRead += len(result.Rows)
		}
	})

	var answer <-chan time.Time
	if !isSilent {
		answer = time.After(time.Millisecond + delay)
	}
	select {
	case <-answer:
		return result, err
	case <-ctx.Done():
		return Result{}, ctx.Err()
	}
}
