package sqldb

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"reflect"
	"strings"
)

// discard makes sure that no pool hands the connection out again.
//
// driver.ErrBadConn makes database/sql close the connection. For a connection of pgxpool, that only returns it to
// pgxpool, which keeps it unless a transaction is open. PgBouncer then closes its own connection to the server too.
func discard(ctx context.Context, conn *sql.Conn) {
	_, _ = conn.ExecContext(ctx, "BEGIN") // An error means that the connection is already broken.
	_ = conn.Raw(func(any) error { return driver.ErrBadConn })
}

// interruptWhenDone closes a connection of lib/pq when ctx ends. Call stop before the connection returns to its pool.
//
// pgx and go-sql-driver interrupt a statement by themselves, and must not be closed while they work. lib/pq only sends
// the server a request to cancel, and goes on waiting. On a silent connection, it would keep its place in the pool
// until the kernel gives up. Its Close may be called while it waits.
func interruptWhenDone(ctx context.Context, conn *sql.Conn) (stop func()) {
	var stubborn driver.Conn
	_ = conn.Raw(func(raw any) error {
		if isOfLibPQ(reflect.ValueOf(raw), maxWrappers) {
			stubborn, _ = raw.(driver.Conn)
		}
		return nil
	})
	if stubborn == nil {
		return func() {}
	}

	closed := make(chan struct{})
	keepOpen := context.AfterFunc(ctx, func() {
		defer close(closed)
		_ = stubborn.Close() // The socket is closed even after an error.
	})
	return func() {
		if !keepOpen() {
			<-closed
			discard(ctx, conn)
		}
	}
}

// maxWrappers is how many wrappers, as for tracing or metrics, isOfLibPQ looks through.
const maxWrappers = 4

// isOfLibPQ reports whether conn is a connection of lib/pq, or wraps one. This package imports no driver, so it goes by
// the name of the type's package.
func isOfLibPQ(conn reflect.Value, wrappers int) bool {
	for conn.Kind() == reflect.Pointer || conn.Kind() == reflect.Interface {
		conn = conn.Elem()
	}
	if conn.Kind() != reflect.Struct {
		return false
	}
	if strings.HasSuffix(conn.Type().PkgPath(), "github.com/lib/pq") {
		return true
	}
	for i := range conn.NumField() {
		field := conn.Field(i)
		isConn := field.Type().Implements(reflect.TypeFor[driver.Conn]())
		if isConn && wrappers > 0 && isOfLibPQ(field, wrappers-1) {
			return true
		}
	}
	return false
}
