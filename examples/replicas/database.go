package main

import (
	"database/sql"
	"database/sql/driver"
	"errors"
	"net/url"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

// poolSize leaves eight connections to the API's own queries, because the guard uses at most two. Nine such replicas
// fit into PostgreSQL's default of 100 connections.
const poolSize = 10

// errDatabaseURL replaces the parsers' errors, which may quote the password.
var errDatabaseURL = errors.New("set DATABASE_URL to a URL such as postgres://user:password@host/name or " +
	"mysql://user:password@host/name, with parameters that pgx or go-sql-driver/mysql accepts; " +
	"percent-encode special characters in the password")

// openDatabase returns the application's pool. It does not connect.
func openDatabase(rawURL string) (*sql.DB, error) {
	connector, err := newConnector(rawURL)
	if err != nil {
		return nil, errDatabaseURL
	}
	db := sql.OpenDB(connector)
	db.SetMaxOpenConns(poolSize)
	db.SetConnMaxLifetime(time.Minute) // After a failover, an old connection may lead to a server that is read-only.
	return db, nil
}

// newConnector chooses the driver by the URL's scheme.
func newConnector(rawURL string) (driver.Connector, error) {
	u, err := url.Parse(rawURL)
	if err != nil {
		return nil, err
	}

	// A bare /, ?, # or @ ends a password early. Its parts would become the host or the database, which errors name.
	atSigns := strings.Count(rawURL, "@")
	hasLostUser := atSigns == 1 && u.User == nil
	if atSigns > 1 || hasLostUser {
		return nil, errDatabaseURL
	}

	switch u.Scheme {
	case "postgres", "postgresql":
		config, err := pgx.ParseConfig(rawURL)
		if err != nil {
			return nil, err
		}
		return stdlib.GetConnector(*config), nil
	case "mysql":
		config, err := mysqlConfig(u)
		if err != nil {
			return nil, err
		}
		return mysql.NewConnector(config)
	default:
		return nil, errDatabaseURL
	}
}

// mysqlConfig translates a URL, because the MySQL driver has a syntax of its own.
func mysqlConfig(u *url.URL) (*mysql.Config, error) {
	config, err := mysql.ParseDSN("tcp(" + u.Host + ")" + u.EscapedPath() + "?" + u.RawQuery)
	if err != nil {
		return nil, err
	}
	if len(config.Params) > 0 { // The driver would send unknown parameters to the server, whose error quotes them.
		return nil, errDatabaseURL
	}
	config.User = u.User.Username()
	config.Passwd, _ = u.User.Password()
	return config, nil
}
