package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"rescind/cluster"
	"rescind/guard"
	"rescind/guard/sessions"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
)

type (
	tenantKey struct{}
	spanKey   struct{}
)

// tenantHook is the hook of an application that needs a tenant in every context. Rescind's tenant is "system".
type tenantHook struct {
	t       *testing.T
	sawSpan atomic.Bool
}

func (h *tenantHook) check(ctx context.Context) error {
	if ctx.Value(spanKey{}) != nil {
		h.sawSpan.Store(true)
	}
	if tenant := ctx.Value(tenantKey{}); tenant != "system" {
		h.t.Errorf("the hook gets the tenant %v", tenant)
		return errors.New("wrong tenant")
	}
	return nil
}

func (h *tenantHook) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func (h *tenantHook) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	_ = h.check(ctx)
	return ctx
}

// pool returns a pool that calls the hook whenever it lends a connection.
func (h *tenantHook) pool(d *sqltest.Database) *sql.DB {
	t := h.t
	if d.Server.Kind == sqltest.MariaDB {
		cfg := must(mysql.ParseDSN(d.DSN()))(t)
		hook := mysql.BeforeConnect(func(ctx context.Context, _ *mysql.Config) error { return h.check(ctx) })
		must(cfg, cfg.Apply(hook))(t)
		db := closing(t, sql.OpenDB(must(mysql.NewConnector(cfg))(t)))
		db.SetMaxIdleConns(0)
		return db
	}

	cfg := must(pgxpool.ParseConfig(d.DSN()))(t)
	cfg.ConnConfig.Tracer = h
	cfg.PrepareConn = func(ctx context.Context, _ *pgx.Conn) (bool, error) { return true, h.check(ctx) }
	native := must(pgxpool.NewWithConfig(t.Context(), cfg))(t)
	t.Cleanup(native.Close)
	return closing(t, stdlib.OpenDBFromPool(native))
}

// opening returns the context of a start.
func (h *tenantHook) opening() (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithValue(h.t.Context(), tenantKey{}, "system"), fixtures.Patience)
}

func TestStatementsKeepTheValuesOfOpen(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		for _, e := range []entrance{viaSQLGuard, viaGossipGuard, viaAuto} {
			hook := &tenantHook{t: t}
			p := program{variables: []string{"RESCIND_GOSSIP_OFF=true"}}
			p.open = func(_ context.Context, cfg guard.Config) (*guard.Guard, error) {
				ctx, cancel := hook.opening()
				defer cancel()
				return e.open(ctx, cfg)
			}
			g := must(p.tryStart(t, hook.pool(d)))(t)
			a := sessionsOf(t, g.Guard, sessions.Config{})

			request := context.WithValue(t.Context(), tenantKey{}, "customer")
			request = context.WithValue(request, spanKey{}, "span")
			tokens := must(retrying(func() (sessions.Tokens, error) {
				return a.Login(request, "bob", sessions.Options{})
			}))(t)
			if !hook.sawSpan.Load() {
				t.Errorf("%s: the login's statements lack the request's other values", e.name)
			}

			tokens = must(a.tryRefresh(t, tokens))(t)
			g.logOut(t, tokens.RefreshToken)
			a.wantEnded(t, tokens)
			link := guard.Claims{Raw: e.name, IssuedAt: time.Now(), ExpiresAt: time.Now().Add(time.Minute)}
			must(retrying(func() (any, error) { return nil, g.UseOnce(request, link) }))(t)
			must(g, g.Close())(t)
		}
	})
}

func TestStatementsKeepTheValuesOfANodesOpen(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		hook := &tenantHook{t: t}
		ctx, cancel := hook.opening()
		cfg := cluster.Config{SQL: hook.pool(d), Key: clusterKey, Logger: new(logbook).logger()}
		node := must(cluster.Open(ctx, cfg))(t)
		cancel()

		replica{Node: node}.revoke(t, "token")
		must(node, node.Close())(t)
	})
}
