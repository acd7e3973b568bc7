package sqldb

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"reflect"
	"runtime"
	"strings"
	"time"
)

// discard makes sure that no pool hands the connection out again.
//
// driver.ErrBadConn makes database/sql close the connection. For a connection of pgxpool, that only returns it to
// pgxpool, which keeps it unless a transaction is open. PgBouncer then closes its own connection to the server too.
func discard(ctx context.Context, conn *sql.Conn) {
	_, _ = conn.ExecContext(ctx, "BEGIN") // An error means that the connection is already broken.
	_ = conn.Raw(func(any) error { return driver.ErrBadConn })
}

// cancelFor is how long lib/pq gets to cancel its statement at the server. Closing the connection at once would
// forestall that, and statements that wait for a lock would pile up there.
const cancelFor = 500 * time.Millisecond

// interruptWhenDone closes conn after ctx has ended, unless stubborn is nil. stubborn is the driver's side of conn.
// Call stop before the connection returns to its pool.
//
// pgx and go-sql-driver interrupt a statement by themselves, and must not be closed while they work. lib/pq only sends
// the server a request to cancel, and goes on waiting. On a silent connection, it would keep its place in the pool
// until the kernel gives up. Its Close may be called while it waits.
func interruptWhenDone(ctx context.Context, conn *sql.Conn, stubborn driver.Conn) (stop func()) {
	if stubborn == nil {
		return func() {}
	}

	returned := make(chan struct{})
	closed := make(chan struct{})
	keepOpen := context.AfterFunc(ctx, func() {
		defer close(closed)
		select {
		case <-returned:
		case <-time.After(cancelFor):
			_ = stubborn.Close() // The socket is closed even after an error.
		}
	})
	return func() {
		close(returned)
		if !keepOpen() {
			<-closed
			discard(ctx, conn)
		}
	}
}

// identify returns the driver's side of conn if that is of lib/pq, and reports whether conn is borrowed from a pgxpool.
// This package imports no driver, so it goes by the name of the type's package.
func identify(conn *sql.Conn) (ofLibPQ driver.Conn, isOfPgxpool bool) {
	_ = conn.Raw(func(raw any) error {
		if findStruct[driver.Conn](reflect.ValueOf(raw), "github.com/lib/pq", maxWrappers).IsValid() {
			ofLibPQ, _ = raw.(driver.Conn)
		}
		pgx := findStruct[driver.Conn](reflect.ValueOf(raw), "github.com/jackc/pgx/v5/stdlib", maxWrappers)
		if pgx.IsValid() {
			isOfPgxpool = !isDialedByStdlib(pgx)
		}
		return nil
	})
	return ofLibPQ, isOfPgxpool
}

// isDialedByStdlib reports whether pgx's package stdlib has dialed conn itself, and has not taken it from a pgxpool.
// Only a dialed connection has settings. A connection of OpenDB2 lacks them too, but its close function is pgx's own
// Close, and not a release to a pgxpool.
func isDialedByStdlib(conn reflect.Value) bool {
	if settings := conn.FieldByName("connConfig"); settings.IsValid() && !settings.IsZero() {
		return true
	}
	end := conn.FieldByName("close")
	return end.Kind() == reflect.Func && strings.Contains(runtime.FuncForPC(end.Pointer()).Name(), "v5.(*Conn).Close")
}

// maxWrappers is how many wrappers, as for tracing or metrics, findStruct looks through.
const maxWrappers = 4

// findStruct returns the struct of the named package that v is or wraps, or the zero Value. It follows the fields that
// implement the interface Wrapped.
func findStruct[Wrapped any](v reflect.Value, pkg string, wrappers int) reflect.Value {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if v.Kind() != reflect.Struct || wrappers < 0 {
		return reflect.Value{}
	}
	if strings.HasSuffix(v.Type().PkgPath(), pkg) {
		return v
	}
	for i := range v.NumField() {
		field := v.Field(i)
		if !field.Type().Implements(reflect.TypeFor[Wrapped]()) {
			continue
		}
		if found := findStruct[Wrapped](field, pkg, wrappers-1); found.IsValid() {
			return found
		}
	}
	return reflect.Value{}
}
