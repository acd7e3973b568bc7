package sqlstore

import (
	"context"
	"database/sql"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	gormmysql "gorm.io/driver/mysql"
	gormpostgres "gorm.io/driver/postgres"
	"gorm.io/gorm"

	"rescind"
	"rescind/cluster"
	"rescind/cmd/node/internal/server"
	"rescind/follow/follower"
	"rescind/follow/stream"
	"rescind/guard"
	"rescind/guard/auto"
	"rescind/internal/testing/fixtures"
	"rescind/internal/testing/sqltest"
	"rescind/internal/wiring/config"
	"rescind/token"
)

var secret = []byte("0123456789abcdefghijklmnopqrstuvwxyz")

// openGuard opens a guard as an application does, with the cluster key and the given variables.
func openGuard(t testing.TB, db *sql.DB, variables ...string) (*guard.Guard, *logbook, error) {
	environ := map[string]string{
		"RESCIND_CLUSTER_KEY":       base64.StdEncoding.EncodeToString(clusterKey),
		"RESCIND_STORE_EMPTY_UNTIL": fixtures.EmptyUntilText(), // The tokens of mint are a minute old.
	}
	for _, pair := range variables {
		name, value, _ := strings.Cut(pair, "=")
		environ[name] = value
	}
	log := new(logbook)
	ctx, cancel := context.WithTimeout(t.Context(), fixtures.Patience)
	defer cancel()
	g, err := auto.Open(ctx, guard.Config{
		Secret: secret, Lifetime: time.Hour, DB: db, Logger: log.logger(),
		Getenv: func(name string) string { return environ[name] },
	})
	if err == nil {
		t.Cleanup(func() { g.Close() })
	}
	return g, log, err
}

func mint(t *testing.T, id string) string {
	now := time.Now()
	return must(jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"sub": "ann", "jti": id, "iat": now.Add(-time.Minute).Unix(), "exp": now.Add(30 * time.Minute).Unix(),
	}).SignedString(secret))(t)
}

func logOut(g *guard.Guard, raw string) int {
	request, answer := httptest.NewRequest(http.MethodPost, "/logout", nil), httptest.NewRecorder()
	request.Header.Set("Authorization", "Bearer "+raw)
	g.Logout(answer, request)
	return answer.Code
}

// Each driver, and each way to get a pool, keeps users logged in and logouts in effect when all replicas are replaced.
func TestDrivers(t *testing.T) {
	t.Parallel()
	plain := func(driver, parameters string) func(*testing.T, string) *sql.DB {
		return func(t *testing.T, dsn string) *sql.DB { return must(sql.Open(driver, dsn+parameters))(t) }
	}
	ofGORM := func(dialector func(string) gorm.Dialector) func(*testing.T, string) *sql.DB {
		return func(t *testing.T, dsn string) *sql.DB {
			return must(must(gorm.Open(dialector(dsn), &gorm.Config{PrepareStmt: true}))(t).DB())(t)
		}
	}
	ofPool := func(t *testing.T, dsn string) *sql.DB {
		pool := must(pgxpool.New(t.Context(), dsn))(t)
		t.Cleanup(pool.Close)
		return stdlib.OpenDBFromPool(pool)
	}
	postgres, mariadb := sqltest.Postgres, sqltest.MariaDB
	isolation := "tx_isolation"
	if sqltest.UsesMySQL() {
		isolation = "transaction_isolation"
	}
	databases := map[sqltest.Kind]*sqltest.Database{}
	for i, c := range []struct {
		name string
		kind sqltest.Kind
		open func(t *testing.T, dsn string) *sql.DB
	}{
		{"pgx", postgres, plain("pgx", "")},
		{"pgx, serializable", postgres, plain("pgx", "&default_transaction_isolation=serializable")},
		{"pq", postgres, plain("postgres", "")},
		{"pgxpool", postgres, ofPool},
		{"GORM", postgres, ofGORM(gormpostgres.Open)},
		{"mysql", mariadb, plain("mysql", "")},
		{"mysql, other options", mariadb, plain("mysql",
			"?clientFoundRows=true&sql_mode=%27ANSI,NO_BACKSLASH_ESCAPES%27&"+isolation+"=%27READ-COMMITTED%27")},
		{"GORM", mariadb, ofGORM(gormmysql.Open)},
		{"pgx", sqltest.PgBouncer, plain("pgx", "&default_query_exec_mode=exec")},
		{"pgx, simple", sqltest.PgBouncer, plain("pgx", "&default_query_exec_mode=simple_protocol")},
		{"pq", sqltest.PgBouncer, plain("postgres", "&binary_parameters=yes")},
		{"serve", sqltest.PgBouncer, func(t *testing.T, dsn string) *sql.DB { return poolOf(t, dsn) }},
	} {
		t.Run(string(c.kind)+"/"+c.name, func(t *testing.T) {
			if databases[c.kind] == nil {
				databases[c.kind] = sqltest.New(t, c.kind)
			}
			dsn := databases[c.kind].DSN()
			t.Parallel()
			db := closing(t, c.open(t, dsn))
			variables := []string{fmt.Sprint("RESCIND_CLUSTER_NAME=c", i), "RESCIND_GOSSIP_OFF=true", "K_SERVICE=api"}
			ended, kept := mint(t, "ended"), mint(t, "kept")
			link := guard.Claims{Raw: "link", IssuedAt: time.Now(), ExpiresAt: time.Now().Add(time.Minute)}

			g, log, err := openGuard(t, db, variables...)
			must(g, err)(t)
			fixtures.Eventually(t, "a logout", func() bool { return logOut(g, ended) == http.StatusOK })
			if err := g.UseOnce(t.Context(), link); err != nil && token.Status(err) != http.StatusServiceUnavailable {
				t.Error(err)
			}
			if n := strings.Count(log.String(), "started an empty revocation list"); n != 1 {
				t.Errorf("the first start warns %d times of the empty log:\n%s", n, log)
			}
			must(g, errors.Join(g.Close(), db.Ping()))(t)

			g, _, err = openGuard(t, db, variables...)
			if _, err := must(g, err)(t).Check(t.Context(), ended); !errors.Is(err, token.ErrRevoked) {
				t.Errorf("the logged-out token: %v", err)
			}
			must(g.Check(t.Context(), kept))(t)
			if err := g.UseOnce(t.Context(), link); !errors.Is(err, token.ErrConsumed) {
				t.Errorf("the second use: %v", err)
			}
		})
	}
}

func TestServeWithAFollower(t *testing.T) {
	eachServer(t, func(t *testing.T, d *sqltest.Database) {
		url := strings.NewReplacer("postgres:", "postgresql:", "mysql:", "mysql2:", "?sslmode=disable", "").Replace(d.URL())
		file := filepath.Join(t.TempDir(), "url")
		must(file, os.WriteFile(file, []byte(url+"?pool=5&encoding=utf8&reconnect=true\n"), 0o600))(t)
		log := new(logbook)
		s := must(server.Start(t.Context(), log, server.Options{Load: config.Loader{
			Args: []string{
				"--store.kind=sql", "--store.url-file=" + file, "--gossip.off=true", "--http.addr=127.0.0.1:0",
				"--follow.listen=127.0.0.1:0", "--shutdown.delay=0s",
			},
			Environ: []string{"RESCIND_CLUSTER_KEY=" + base64.StdEncoding.EncodeToString(clusterKey)},
		}.Load}))(t)
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- s.Run(ctx, nil) }()
		defer func() {
			stop()
			if err := <-ended; err != nil || strings.Contains(log.String(), sqltest.Password) {
				t.Errorf("%v; the log is:\n%s", err, log)
			}
		}()
		member := s.Node().(*cluster.Node)
		fixtures.Eventually(t, "ready", func() bool { return member.Status().Ready })
		f := must(follower.Open(t.Context(), follower.Config{
			Parents: []string{member.FollowAddr()}, Key: stream.DeriveKeys(clusterKey, "rescind").FollowerText(),
			Logger: log.logger(),
		}))(t)
		defer f.Close()

		version := open(t, d).revoke(t, "elsewhere").Version
		fixtures.Eventually(t, "the follower has the version", func() bool { return f.WaitFor(t.Context(), version) == nil })
		if v := f.Check(tokenOf("elsewhere")); v != rescind.Revoked {
			t.Errorf("at the follower, the token is %v", v)
		}
		answer := must(http.Get("http://" + s.Addr().String() + "/metrics"))(t)
		defer answer.Body.Close()
		if text := must(io.ReadAll(answer.Body))(t); !strings.Contains(string(text), "\nrescind_store_check_waits_total ") {
			t.Errorf("the metrics lack the checks that waited:\n%.300s", text)
		}
	})
}
