package server

import (
	"database/sql"
	"fmt"
	"log/slog"
	"os"

	"rescind/cmd/node/internal/database"
	"rescind/internal/wiring/config"
)

// openDatabase returns the pool of store.kind sql without connecting, or nil for any other store.
func openDatabase(cfg *config.Config, log *slog.Logger) (*sql.DB, error) {
	if !cfg.InDatabase() {
		return nil, nil
	}
	url, err := cfg.DatabaseURL()
	if err != nil {
		return nil, err
	}

	var db *sql.DB
	if hasRegularURLFile(cfg) {
		db, err = database.Follow(url, cfg.DatabaseURL, log)
	} else {
		db, err = database.Open(url)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", urlSetting(cfg), err)
	}
	return db, nil
}

// hasRegularURLFile reports whether store.url-file can be read repeatedly, which a pipe cannot.
func hasRegularURLFile(cfg *config.Config) bool {
	info, err := os.Stat(cfg.Store.URLFile)
	return err == nil && info.Mode().IsRegular()
}

func urlSetting(cfg *config.Config) string {
	if cfg.Store.URLFile != "" {
		return "store.url-file"
	}
	return "store.url"
}

// databaseWarnings returns what is doubtful about the URL of the database. It leaves errors to openDatabase.
func databaseWarnings(cfg *config.Config) []string {
	url := cfg.Store.URL
	if hasRegularURLFile(cfg) {
		url, _ = cfg.DatabaseURL()
	}
	if warning := database.Warning(url); warning != "" {
		return []string{urlSetting(cfg) + ": " + warning}
	}
	return nil
}

func closeDatabase(db *sql.DB) error {
	if db == nil {
		return nil
	}
	return db.Close()
}
