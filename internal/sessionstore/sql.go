package sessionstore

import (
	"cmp"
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

	queue        *queue
	byID, byUser *lookup
}

// NewSQL returns the Store of a list in db. It does not use the database. Each method creates a missing table.
func NewSQL(db *sql.DB, list string) Store {
	d := &database{pool: sqldb.New(db), list: list, queue: &queue{stats: statsOf(db)}}
	d.pool.HandOverWhile(d.queue.isBusy)
	d.byID = d.newLookup(selectByID, func(row Row) string { return row.ID })
	d.byUser = d.newLookup(selectOfUser, func(row Row) string { return row.User })
	return d
}

// statsOf returns db.Stats, with the limit of a pgxpool if that is the lower one.
func statsOf(db *sql.DB) func() sql.DBStats {
	size := sqldb.PgxpoolSize(db)
	if size == 0 {
		return db.Stats
	}
	return func() sql.DBStats {
		stats := db.Stats()
		stats.MaxOpenConnections = min(cmp.Or(stats.MaxOpenConnections, size), size)
		return stats
	}
}

func (d *database) newLookup(by selection, keyOf func(Row) string) *lookup {
	query := func(ctx context.Context, keys []string) ([]Row, error) {
		if len(keys) == 1 {
			return d.query(ctx, by.one, d.list, keys[0])
		}
		return d.query(ctx, by.many, d.keyArguments(keys, keysPerQuery)...)
	}
	return &lookup{queue: d.queue, keyOf: keyOf, query: query}
}

func (d *database) PoolSize() int { return d.queue.stats().MaxOpenConnections }

func (d *database) RunCallback(ctx context.Context, callback func()) error {
	return unavailable(d.queue.runCallback(ctx, callback))
}

func (d *database) Insert(ctx context.Context, row Row) error {
	changed, err := d.exec(ctx, []string{row.ID}, insertRow, d.list, row.ID, row.Issuer, row.User, row.Device, row.IP,
		row.Claims, row.TokenHash, row.Salt,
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
	rows, err := d.byID.read(ctx, id)
	if len(rows) == 0 {
		return Row{}, false, unavailable(err)
	}
	return rows[0], true, nil
}

func (d *database) OfUser(ctx context.Context, user string) ([]Row, error) {
	rows, err := d.byUser.read(ctx, user)
	return rows, unavailable(err)
}

func (d *database) Existing(ctx context.Context, ids []string) ([]string, error) {
	var existing []string
	for chunk := range slices.Chunk(ids, keysPerQuery) {
		err := d.inTurn(ctx, func() error {
			rows, err := d.byID.query(ctx, chunk)
			for _, row := range rows {
				existing = append(existing, row.ID)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return existing, nil
}

func (d *database) After(ctx context.Context, id string, limit int) (rows []Row, err error) {
	err = d.inTurn(ctx, func() (err error) {
		rows, err = d.query(ctx, selectAfter, d.list, id, int64(limit))
		return err
	})
	return rows, err
}

func (d *database) IssuerSettings(ctx context.Context, issuer string) (text string, err error) {
	err = d.inTurn(ctx, func() error {
		_, err := d.pool.Query(ctx, selectIssuer, []any{d.list, issuer}, []any{&text}, nil)
		return err
	})
	return text, err
}

func (d *database) Rotate(ctx context.Context, from []byte, next Row) (bool, error) {
	changed, err := d.exec(ctx, []string{next.ID}, rotateRow, d.list, next.ID, from,
		next.TokenHash, next.Salt, int64(next.RefreshedAt), int64(next.AccessUntil))
	return changed > 0, err
}

func (d *database) Close(ctx context.Context, ids []string) error {
	return d.change(ctx, closeRows, ids)
}

func (d *database) Delete(ctx context.Context, ids []string) error {
	return d.change(ctx, deleteRows, ids)
}

// change runs a statement of changeRows for all ids, in chunks.
func (d *database) change(ctx context.Context, statement sqldb.SQL, ids []string) error {
	for chunk := range slices.Chunk(ids, idsPerChange) {
		if _, err := d.exec(ctx, chunk, statement, d.keyArguments(chunk, idsPerChange)...); err != nil {
			return err
		}
	}
	return nil
}

// keyArguments returns the arguments of a statement that takes count keys. It repeats the keys if there are fewer.
func (d *database) keyArguments(keys []string, count int) []any {
	args := []any{d.list}
	for i := range count {
		args = append(args, keys[i%len(keys)])
	}
	return args
}

// exec waits for a turn, and runs a write of the sessions with these IDs.
func (d *database) exec(ctx context.Context, ids []string, statement sqldb.SQL, args ...any) (int64, error) {
	var changed int64
	write := func() (err error) {
		changed, err = d.pool.ExecOnRows(ctx, ids, statement, args...)
		return err
	}
	err := d.inTurn(ctx, func() error { return d.use(ctx, write) })
	return changed, err
}

// query runs a statement that returns the fields of Row. The caller must have a turn.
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
	return err
}

func (d *database) inTurn(ctx context.Context, run func() error) error {
	if err := d.queue.enter(ctx); err != nil {
		return unavailable(err)
	}
	defer d.queue.leave()
	return unavailable(run())
}

// unavailable marks a failure of the database. It leaves the error of the caller's context as it is.
func unavailable(err error) error {
	if err == nil || err == context.Canceled || err == context.DeadlineExceeded {
		return err
	}
	return fmt.Errorf("%w: %w", errUnavailable, err)
}
