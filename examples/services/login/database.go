package main

import (
	"database/sql"
	"errors"
	"net/url"

	"github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"
)

// errDatabaseURL replaces the errors of parsers, which would repeat the password.
var errDatabaseURL = errors.New("set DATABASE_URL to postgres://user:password@host/name or " +
	"mysql://user:password@host/name, with parameters that pgx or go-sql-driver/mysql accepts")

// openDatabase chooses the driver by the URL's scheme. It does not connect.
func openDatabase(rawURL string) (*sql.DB, error) {
	u, err := url.Parse(rawURL)
	if err != nil {
		return nil, errDatabaseURL
	}

	switch u.Scheme {
	case "postgres", "postgresql":
		return sql.Open("pgx", rawURL)
	case "mysql": // This driver has a syntax of its own.
		config, err := mysql.ParseDSN("tcp(" + u.Host + ")" + u.EscapedPath() + "?" + u.RawQuery)
		if err != nil {
			return nil, errDatabaseURL
		}
		config.User = u.User.Username()
		config.Passwd, _ = u.User.Password()
		return sql.Open("mysql", config.FormatDSN())
	}
	return nil, errDatabaseURL
}
