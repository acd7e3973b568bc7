package sqldb

import (
	"context"
	"fmt"
	"time"

	"rescind/internal/base/retry"
)

// A restore drops the tables before it creates them, and fails if we have created one in between. pg_restore first
// drops all tables of the database, so that gap can last for minutes. A missing table is therefore left alone while the
// database's schema is changing.

const (
	quietLooks = 10 // The schema must stay the same for this many looks.
	lookEvery  = 200 * time.Millisecond
)

var errRestoring = fmt.Errorf("%w, and is not created while a restore or a migration seems to be running", ErrNoTable)

// askForActivity returns whether pg_restore is connected, and a text that changes with the schema.
var askForActivity = SQL{
	Postgres: `SELECT EXISTS (SELECT FROM pg_stat_activity
			WHERE datname = current_database() AND application_name = 'pg_restore'),
		(SELECT count(*) || ' ' || max(oid::bigint) FROM pg_class WHERE relpersistence <> 't') || ' ' ||
		(SELECT count(*) FROM pg_proc)`,
	MySQL: `SELECT FALSE, CONCAT_WS(' ', COUNT(*), MAX(create_time)) FROM information_schema.tables
		WHERE table_schema = DATABASE()`,
}

// Recreate is Create for tables that the caller has used before, and accepts any schema. It first watches the schema
// for two seconds, and returns an error that matches ErrNoTable as soon as that changes.
func (p *Pool) Recreate(ctx context.Context, t Tables) error {
	first, err := p.schemaState(ctx)
	if err != nil {
		return err
	}
	for range quietLooks {
		retry.Pause(ctx, lookEvery)
		state, err := p.schemaState(ctx)
		if err != nil {
			return err
		}
		if state != first {
			return errRestoring
		}
	}
	return p.create(ctx, t)
}

// schemaState returns a text that changes with the schema. It fails while pg_restore is connected.
func (p *Pool) schemaState(ctx context.Context) (state string, err error) {
	var isRestoring bool
	if _, err := p.Query(ctx, askForActivity, nil, []any{&isRestoring, &state}, nil); err != nil {
		return "", err
	}
	if isRestoring {
		return "", errRestoring
	}
	return state, nil
}
