package compare

// This file has the databases of lab contention, and the replica that only inserts into a blacklist table.

import (
	"context"
	"database/sql"
	"errors"
	"strconv"
	"strings"
	"time"

	_ "github.com/go-sql-driver/mysql" // This registers the driver "mysql".

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/internal/testing/sqltest"
)

const (
	// insertConnections is the size of the pool of each replica that has a blacklist table.
	insertConnections = 10

	// maxContendingReplicas keeps those pools within the 300 connections that the servers allow.
	maxContendingReplicas = 25
)

// dialect holds the statements that lab contention sends to one kind of server.
type dialect struct {
	name string

	createTable, insert string // These belong to the blacklist table.

	// Each of these queries returns one value.
	version, isolation, deadlocks, clients string
}

var dialects = map[sqltest.Kind]dialect{
	sqltest.MariaDB: {
		name: mariaDBOrMySQL(),
		createTable: "CREATE TABLE revoked_tokens (jti varbinary(255) PRIMARY KEY, expires_at datetime NOT NULL, " +
			"INDEX (expires_at)) ENGINE=InnoDB",
		insert:    "INSERT INTO revoked_tokens (jti, expires_at) VALUES (?, ?)",
		version:   "SELECT VERSION()",
		isolation: "SELECT /*!80000 @@transaction_isolation */ /*M! @@tx_isolation */", // Each server runs one comment.
		deadlocks: "SELECT count FROM information_schema.innodb_metrics WHERE name = 'lock_deadlocks'",
		clients:   "SELECT count(*) FROM information_schema.processlist WHERE user = '" + sqltest.User + "'",
	},
	sqltest.Postgres: {
		name:        "PostgreSQL",
		createTable: "SET ROLE " + sqltest.User + "; " + postgresSchema,
		insert:      "INSERT INTO revoked_tokens (jti, expires_at) VALUES ($1, $2)",
		version:     "SHOW server_version",
		isolation:   "SHOW default_transaction_isolation",
		deadlocks:   "SELECT sum(deadlocks) FROM pg_stat_database",
		clients:     "SELECT count(*) FROM pg_stat_activity WHERE usename = '" + sqltest.User + "'",
	},
}

func mariaDBOrMySQL() string {
	if sqltest.UsesMySQL() {
		return "MySQL"
	}
	return "MariaDB"
}

// serverKey returns the word for a kind of server in flags and figures.
func serverKey(kind sqltest.Kind) string {
	if kind == sqltest.MariaDB {
		return strings.ToLower(mariaDBOrMySQL())
	}
	return string(kind)
}

// kindWithKey reverses serverKey.
func kindWithKey(key string) (_ sqltest.Kind, isKnown bool) {
	for kind := range dialects {
		if serverKey(kind) == key {
			return kind, true
		}
	}
	return "", false
}

// noteServer records the server's version and its isolation level, which is the default one.
func (c *contention) noteServer(server *sqltest.Server) error {
	db, err := server.NewDatabase()
	if err != nil {
		return err
	}
	d := dialects[server.Kind]
	version, err1 := db.Admin(d.version)
	isolation, err2 := db.Admin(d.isolation)
	c.r.Uses(d.name, version)
	c.r.Settings(serverKey(server.Kind)+"_isolation", isolation)
	return errors.Join(err1, err2)
}

// contestedDatabase is the database of one store's turn. It has an empty blacklist table.
type contestedDatabase struct {
	*sqltest.Database
	dialect dialect
	environ []string // All replicas have these variables.
}

func newContestedDatabase(server *sqltest.Server) (*contestedDatabase, error) {
	empty, err := server.NewDatabase()
	if err != nil {
		return nil, err
	}
	db := &contestedDatabase{
		Database: empty,
		dialect:  dialects[server.Kind],
		environ:  sharedVariables(empty.DSN()),
	}
	_, err = db.Admin(db.dialect.createTable)
	return db, err
}

// replicaArgs returns the kind of list and its arguments for one more replica.
func (db *contestedDatabase) replicaArgs(who logoutStore) ([]string, error) {
	environ, err := replicaVariables(db.environ, who.hasGossip)
	return append([]string{who.list}, environ...), err
}

// deadlocks returns how many deadlocks the server has counted since its start. It first waits until the replicas have
// disconnected, because PostgreSQL adds a connection's counts only from time to time, and when the connection ends.
func (db *contestedDatabase) deadlocks(ctx context.Context) (float64, error) {
	var failure error
	err := measure.WaitUntil(ctx, func() bool {
		var clients string
		clients, failure = db.Admin(db.dialect.clients)
		return failure != nil || clients == "0"
	})
	if err := errors.Join(err, failure); err != nil {
		return 0, err
	}
	count, err := db.Admin(db.dialect.deadlocks)
	if err != nil {
		return 0, err
	}
	return strconv.ParseFloat(count, 64)
}

// kindOf returns the kind of server that the value of databaseVariable names.
func kindOf(dsn string) sqltest.Kind {
	if strings.HasPrefix(dsn, "postgres://") {
		return sqltest.Postgres
	}
	return sqltest.MariaDB
}

// inserter is the list of a replica that logs out by a prepared INSERT into a blacklist table. It answers no checks.
type inserter struct{ insert *sql.Stmt }

func openInserter(ctx context.Context, f *fixture.Fixture, environ []string) (inserter, error) {
	db, err := openPool(f, environ)
	if err != nil {
		return inserter{}, err
	}
	db.SetMaxOpenConns(insertConnections)
	db.SetMaxIdleConns(insertConnections)
	kind := kindOf(fixture.LookUpVariable(environ, databaseVariable))
	insert, err := db.PrepareContext(ctx, dialects[kind].insert)
	return inserter{insert: insert}, err
}

func (i inserter) logout(ctx context.Context, id string) error {
	_, err := i.insert.ExecContext(ctx, id, time.Now().Add(fixture.TokenLifetime))
	return err
}

func (inserter) held() int { return 0 }

func (inserter) arrivals(context.Context, []string) ([]time.Time, error) {
	return nil, errors.ErrUnsupported
}
