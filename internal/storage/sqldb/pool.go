package sqldb

import (
	"context"
	"database/sql"
	"sync"
	"sync/atomic"
)

// Pool is the database behind an application's connection pool. Its methods are safe for concurrent use.
type Pool struct {
	connections
	server       atomic.Pointer[Server] // The pointer is nil until the server has answered.
	firstContact patience
	statements   sync.Map // This maps an SQL to its *statement.
	usedTables   sync.Map // This holds Tables.Names for the tables that Using has found.
}

// statement is an SQL that has been adapted to the server.
type statement struct {
	server    *Server
	text      string
	existence string // This statement confirms an empty result; see existenceOf.
	patience  patience
}

// New returns a Pool without using the database. A Pool needs no closing.
func New(db *sql.DB) *Pool { return &Pool{connections: connections{db: db}} }

func (p *Pool) adapt(ctx context.Context, s SQL) (*statement, error) {
	if known, ok := p.statements.Load(s); ok {
		return known.(*statement), nil
	}
	server, err := p.Server(ctx)
	if err != nil {
		return nil, err
	}
	adapted := &statement{server: server, text: server.qualify(server.choose(s))}
	adapted.existence = server.existenceOf(adapted.text)
	p.statements.Store(s, adapted)
	return adapted, nil
}

// Exec runs a write, and returns how many rows it has changed.
func (p *Pool) Exec(ctx context.Context, s SQL, args ...any) (int64, error) {
	adapted, err := p.adapt(ctx, s)
	if err != nil {
		return 0, err
	}
	var changed int64
	err = p.use(ctx, &adapted.patience, func(c *call) (err error) {
		changed, err = c.exec(adapted.server.bind(adapted.text, args))
		return err
	})
	if err != nil {
		return 0, err // An abandoned call may still set the variable changed.
	}
	p.noteWrite()
	return changed, nil
}

// Query scans each row of the result into columns, and then calls each, which may be nil. It returns the number of
// rows.
func (p *Pool) Query(ctx context.Context, s SQL, args, columns []any, each func() error) (int, error) {
	adapted, err := p.adapt(ctx, s)
	if err != nil {
		return 0, err
	}
	var rows int
	err = p.use(ctx, &adapted.patience, func(c *call) (err error) {
		rows, err = adapted.read(c, args, columns, each)
		return err
	})
	if err != nil {
		return 0, err
	}
	return rows, nil
}

var askForUnsafeSetting = SQL{
	Postgres: `SELECT CASE current_setting('fsync') WHEN 'off' THEN 'fsync' ELSE '' END`,
	MySQL: `SELECT CASE WHEN @@innodb_flush_log_at_trx_commit IN (0, 2)
		THEN 'innodb_flush_log_at_trx_commit' ELSE '' END`,
}

// UnsafeSetting returns the name of a setting with which a crash loses commits, or "".
func (p *Pool) UnsafeSetting(ctx context.Context) (name string, err error) {
	_, err = p.Query(ctx, askForUnsafeSetting, nil, []any{&name}, nil)
	return name, err
}
