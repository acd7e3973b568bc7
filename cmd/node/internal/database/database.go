// Package database opens the database of 'rescind serve' from the URL that an application already has. It links the
// drivers for PostgreSQL and MySQL.
//
// Such a URL was written for another client, so each of its parameters is applied, is known not to matter, or is
// refused by name before anything connects. The connection is never less protected than a parameter asks. No error
// repeats a password.
//
// parameters.go reads the parameters, and tls.go those that concern TLS. postgres.go and mysql.go configure the
// drivers. follow.go follows a URL that changes.
package database

import (
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"time"

	"rescind/internal/wiring/dburl"
)

const (
	connectTimeout = 10 * time.Second
	poolSize       = 2
)

// target is the database that a URL describes.
type target struct {
	driver.Connector

	text       string // This is the whole URL, with its password.
	url        dburl.URL
	isPostgres bool
	tls        tlsRequest
}

// Open returns a pool for the URL. It does not connect.
func Open(rawURL string) (*sql.DB, error) {
	t, err := parse(rawURL)
	if err != nil {
		return nil, err
	}
	return newPool(t.Connector), nil
}

func newPool(connector driver.Connector) *sql.DB {
	db := sql.OpenDB(connector)
	db.SetMaxOpenConns(poolSize)
	return db
}

// Warning returns a sentence if the URL may protect the connection less than its author believes, and otherwise "".
func Warning(rawURL string) string {
	t, err := parse(rawURL)
	if err != nil || !t.tls.isAmbiguous {
		return ""
	}
	return "the URL's ssl=true encrypts but does not verify the server, as in libpq, although node-postgres verifies " +
		"it; add sslmode=verify-full, or sslmode=require if that is what you want"
}

func parse(rawURL string) (*target, error) {
	u, err := dburl.Parse(rawURL)
	if err != nil {
		return nil, fmt.Errorf("use %w", err)
	}
	t := &target{text: rawURL, url: u}
	switch u.Scheme {
	case "postgres", "postgresql", "postgis", "pgsql", "psql", "pdo-pgsql":
		t.isPostgres = true
	case "mysql", "mysql2", "mariadb", "trilogy", "mysqlgis", "mysql-connector", "mysqli", "pdo-mysql":
	default:
		return nil, errors.New("the URL must start with postgres:// or mysql://")
	}

	params, err := parseParameters(u.RawQuery, t.isPostgres && !u.IsJDBC)
	if err != nil {
		return nil, err
	}
	if t.tls, err = takeTLS(params, t.isPostgres, u.IsJDBC); err != nil {
		return nil, err
	}
	if t.isPostgres {
		t.Connector, err = postgresConnector(u, params, t.tls)
	} else {
		t.Connector, err = mysqlConnector(u, params, t.tls)
	}
	if err != nil {
		return nil, err
	}
	return t, nil
}
