package sqlstore

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/go-sql-driver/mysql"

	"rescind/internal/testing/sqltest"
)

// rewriter is a connector to MySQL that passes each write through a function.
type rewriter struct {
	driver.Connector
	rewrite func(write string) string
}

type rewritingConn struct {
	driver.Conn
	driver.QueryerContext
	rewrite func(write string) string
}

func (r rewriter) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := r.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return rewritingConn{Conn: conn, QueryerContext: conn.(driver.QueryerContext), rewrite: r.rewrite}, nil
}

func (c rewritingConn) ExecContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Result, error) {
	return c.Conn.(driver.ExecerContext).ExecContext(ctx, c.rewrite(text), args)
}

// TiDB evaluates both branches of an IF. LEAST imitates that for the write that compares servers: it evaluates all
// arguments, and returns FALSE too.
func TestServerThatEvaluatesBothBranches(t *testing.T) {
	t.Parallel()
	d := sqltest.New(t, sqltest.MariaDB)

	var hasRewritten atomic.Bool
	db := sql.OpenDB(rewriter{
		Connector: must(mysql.MySQLDriver{}.OpenConnector(d.DSN()))(t),
		rewrite: func(write string) string {
			eager := strings.ReplaceAll(write, "WHERE IF(", "WHERE LEAST(")
			if eager != write {
				hasRewritten.Store(true)
			}
			return eager
		},
	})
	must(tryOpen(t, closing(t, db)))(t).revoke(t, "ended")
	if !hasRewritten.Load() {
		t.Error("no write has an IF")
	}
}
