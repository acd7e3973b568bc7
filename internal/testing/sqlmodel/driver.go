package sqlmodel

import (
	"context"
	"database/sql/driver"
	"errors"
	"io"
)

// connection makes a Client a driver of database/sql. It has no state, so it is its own connector.
type connection struct{ client *Client }

func (c connection) Connect(context.Context) (_ driver.Conn, err error) {
	c.client.database.Change(func(*Tables) { err = c.client.faults.LoginErr })
	if err != nil {
		return nil, err
	}
	return c, nil
}

func (c connection) Open(string) (driver.Conn, error) { return c, nil }
func (c connection) Driver() driver.Driver            { return c }

func (connection) Prepare(string) (driver.Stmt, error) { return nil, errors.ErrUnsupported }
func (connection) Begin() (driver.Tx, error)           { return nil, errors.ErrUnsupported }
func (connection) Close() error                        { return nil }

func (c connection) ExecContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Result, error) {
	result, err := c.client.run(ctx, text, valuesOf(args))
	return driver.RowsAffected(result.Changed), err
}

func (c connection) QueryContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Rows, error) {
	result, err := c.client.run(ctx, text, valuesOf(args))
	return &rows{unread: result.Rows}, err
}

func valuesOf(args []driver.NamedValue) (values []any) {
	for _, arg := range args {
		values = append(values, arg.Value)
	}
	return values
}

type rows struct{ unread [][]any }

func (r *rows) Columns() []string {
	if len(r.unread) == 0 {
		return nil
	}
	return make([]string, len(r.unread[0]))
}

func (r *rows) Next(columns []driver.Value) error {
	if len(r.unread) == 0 {
		return io.EOF
	}
	for i, value := range r.unread[0] {
		columns[i] = value
	}
	r.unread = r.unread[1:]
	return nil
}

func (*rows) Close() error { return nil }
