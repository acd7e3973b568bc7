package sqllog

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
)

// database runs the statements of one cluster, each in a transaction of its own. Its errors come from classify. A
// conflict is either errConflict or a statement that has changed no row.
//
// Once its context has ended, a statement is not sent. One that has been sent gets another second for its answer.
type database interface {
	exec(ctx context.Context, s statement, args ...any) (changed int64, err error)

	// query scans each row of the result into columns, and then calls each, which may be nil.
	query(ctx context.Context, s statement, args, columns []any, each func() error) (rows int, err error)

	// repairAccess corrects who may use the tables, as far as this role may. It returns the statements that remain for
	// the tables' owner, or "".
	repairAccess(ctx context.Context) (remaining string, err error)

	// unsafeSetting returns the name of a setting with which a crash loses commits, or "".
	unsafeSetting(ctx context.Context) (string, error)

	// explainDelay returns the likely reason why statements are slow.
	explainDelay() error
}

// pool is the database behind an application's connection pool.
type pool struct {
	connections
	cluster   string
	dialect   atomic.Pointer[dialect] // The pointer is nil until the first statement has found the dialect.
	patiences [statementCount]patience
}

func newPool(db *sql.DB, cluster string) *pool {
	return &pool{connections: connections{db: db}, cluster: cluster}
}

func (p *pool) exec(ctx context.Context, s statement, args ...any) (int64, error) {
	d, err := p.findDialect(ctx)
	if err != nil {
		return 0, err
	}
	var changed int64
	err = p.use(ctx, &p.patiences[s], func(c *call) (err error) {
		switch {
		case s == createTables:
			return c.execAll(d.create)
		case s == appendRow && d.lastRow != "":
			changed, err = p.appendAfterLastRow(c, d, args)
		default:
			changed, err = c.exec(d.bind(d.statements[s], p.cluster, args))
		}
		return err
	})
	if err != nil {
		return 0, err // An abandoned call may still set the variable changed.
	}
	p.noteWrite()
	return changed, nil
}

// appendAfterLastRow looks up the highest number, and inserts a row after it.
func (p *pool) appendAfterLastRow(c *call, d *dialect, args []any) (changed int64, err error) {
	var last int64
	text, parameters := d.bind(d.lastRow, p.cluster, nil)
	rows, err := c.query(text, parameters, []any{&last}, nil)
	if err != nil {
		return 0, err
	}
	if rows == 0 {
		return 0, errReadOnly
	}
	args = slices.Concat(args, []any{last})
	return c.exec(d.bind(d.statements[appendRow], p.cluster, args))
}

func (p *pool) query(ctx context.Context, s statement, args, columns []any, each func() error) (int, error) {
	d, err := p.findDialect(ctx)
	if err != nil {
		return 0, err
	}
	text, parameters := d.bind(d.statements[s], p.cluster, args)
	var rows int
	err = p.use(ctx, &p.patiences[s], func(c *call) (err error) {
		rows, err = c.query(text, parameters, columns, each)
		if err == nil && rows == 0 {
			return checkPrimary(c, d)
		}
		return err
	})
	if err != nil {
		return 0, err
	}
	return rows, nil
}

// checkPrimary returns errReadOnly unless the connection's statements can write, and commit by themselves.
func checkPrimary(c *call, d *dialect) error {
	rows, err := c.query("SELECT 1 FROM (SELECT 1) AS one WHERE "+d.isPrimary, nil, []any{new(int)}, nil)
	if err == nil && rows == 0 {
		return errReadOnly
	}
	return err
}

func (p *pool) unsafeSetting(ctx context.Context) (name string, err error) {
	d, err := p.findDialect(ctx)
	if err != nil {
		return "", err
	}
	err = p.use(ctx, new(patience), func(c *call) error {
		_, err := c.query(d.unsafeSetting, nil, []any{&name}, nil)
		return err
	})
	return name, err
}

// findDialect asks the server what it is. The driver's type would not show that, because drivers get wrapped.
func (p *pool) findDialect(ctx context.Context) (*dialect, error) {
	if d := p.dialect.Load(); d != nil {
		return d, nil
	}
	var found *dialect
	err := p.use(ctx, &p.patiences[createTables], func(c *call) (err error) {
		found, err = askForDialect(c)
		return err
	})
	if err != nil {
		return nil, err
	}
	p.dialect.Store(found)
	return found, nil
}

func askForDialect(c *call) (*dialect, error) {
	var version string
	if _, err := c.query("SELECT version()", nil, []any{&version}, nil); err != nil {
		if unknownFunction.MatchString(err.Error()) {
			return nil, errUnsupported
		}
		return nil, err
	}

	var d *dialect
	switch {
	case strings.HasPrefix(version, "PostgreSQL"):
		d = postgres
	case version != "" && '0' <= version[0] && version[0] <= '9':
		d = mysql
	default:
		return nil, fmt.Errorf("%w (the server is %.40q)", errUnsupported, version)
	}
	if err := checkPrimary(c, d); err != nil {
		return nil, err
	}

	var home sql.NullString
	if _, err := c.query(d.home, nil, []any{&home}, nil); err != nil {
		return nil, err
	}
	// Without a schema, the first statement fails and names the cause. A dollar sign would be taken for a parameter, and
	// an apostrophe would end a string that names a table.
	if !home.Valid || strings.ContainsAny(home.String, "$'") {
		return d, nil
	}
	return d.in(home.String), nil
}
