package sessionstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"

	"rescind"
	"rescind/internal/problem"
	"rescind/internal/storage/sqldb"
)

// maxConflicts is how often a statement is repeated after a deadlock, or after a serialization failure in a database
// whose default isolation is stricter than READ COMMITTED.
const maxConflicts = 8

// errUnavailable gives every failure of the database the status 503.
var errUnavailable = fmt.Errorf("%w: %w", rescind.ErrUnavailable, &problem.Error{
	Kind:   problem.CannotKnow,
	Detail: "the table of sessions cannot be used right now; retry shortly",
})

// database is a Store in PostgreSQL, MySQL or MariaDB.
type database struct {
	pool *sqldb.Pool
	list string // This name separates the sessions of applications that share the table.
}

// NewSQL returns the Store of a list in db. It does not use the database. Each method creates a missing table.
func NewSQL(db *sql.DB, list string) Store {
	return &database{pool: sqldb.New(db), list: list}
}

func (d *database) Insert(ctx context.Context, row Row) error {
	changed, err := d.exec(ctx, insertRow, d.list, row.ID, row.Issuer, row.User, row.Device, row.IP, row.Claims,
		row.TokenHash, row.Salt,
		int64(row.LoggedInAt), int64(row.RefreshedAt), int64(row.ExpiresAt), int64(row.AccessUntil))
	if err != nil || changed > 0 {
		return err
	}

	// Either the pool has repeated the statement, or MySQL has skipped it on a connection that does not commit.
	_, found, err := d.Get(ctx, row.ID)
	if err == nil && !found {
		return fmt.Errorf("%w: the new row is missing; check that all connections have autocommit on", errUnavailable)
	}
	return err
}

func (d *database) Get(ctx context.Context, id string) (Row, bool, error) {
	rows, err := d.query(ctx, selectByID, d.list, id)
	if len(rows) == 0 {
		return Row{}, false, err
	}
	return rows[0], true, nil
}

func (d *database) OfUser(ctx context.Context, user string) ([]Row, error) {
	return d.query(ctx, selectOfUser, d.list, user)
}

func (d *database) After(ctx context.Context, id string, limit int) ([]Row, error) {
	return d.query(ctx, selectAfter, d.list, id, int64(limit))
}

func (d *database) Rotate(ctx context.Context, from []byte, next Row) (bool, error) {
	changed, err := d.exec(ctx, rotateRow, d.list, next.ID, from,
		next.TokenHash, next.Salt, int64(next.RefreshedAt), int64(next.AccessUntil))
	return changed > 0, err
}

func (d *database) Close(ctx context.Context, ids []string) error {
	return d.change(ctx, closeRows, ids)
}

func (d *database) Delete(ctx context.Context, ids []string) error {
	return d.change(ctx, deleteRows, ids)
}

// change runs a statement of changeRows for all ids, in chunks. Repeated IDs fill the last chunk.
func (d *database) change(ctx context.Context, statement sqldb.SQL, ids []string) error {
	for chunk := range slices.Chunk(ids, idsPerStatement) {
		args := []any{d.list}
		for i := range idsPerStatement {
			args = append(args, chunk[i%len(chunk)])
		}
		if _, err := d.exec(ctx, statement, args...); err != nil {
			return err
		}
	}
	return nil
}

func (d *database) exec(ctx context.Context, statement sqldb.SQL, args ...any) (changed int64, err error) {
	err = d.use(ctx, func() (err error) {
		changed, err = d.pool.Exec(ctx, statement, args...)
		return err
	})
	return changed, err
}

func (d *database) query(ctx context.Context, statement sqldb.SQL, args ...any) ([]Row, error) {
	var rows []Row
	var row Row
	columns := []any{
		&row.ID, &row.Issuer, &row.User, &row.Device, &row.IP, &row.Claims, &row.TokenHash, &row.Salt,
		(*int64)(&row.LoggedInAt), (*int64)(&row.RefreshedAt), (*int64)(&row.ExpiresAt), (*int64)(&row.AccessUntil),
	}
	collect := func() error {
		rows = append(rows, row)
		return nil
	}

	err := d.use(ctx, func() error {
		rows = nil
		_, err := d.pool.Query(ctx, statement, args, columns, collect)
		return err
	})
	if err != nil {
		return nil, err
	}
	return rows, nil
}

// use runs a statement. It creates the table if necessary, and repeats the statement after a conflict.
func (d *database) use(ctx context.Context, run func() error) error {
	err := d.pool.Using(ctx, Table, run)
	for i := 0; i < maxConflicts && errors.Is(err, sqldb.ErrConflict); i++ {
		err = d.pool.Using(ctx, Table, run)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", errUnavailable, err)
	}
	return nil
}
