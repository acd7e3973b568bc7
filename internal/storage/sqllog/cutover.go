package sqllog

import (
	"context"
	"log/slog"

	"rescind/internal/storage/sqldb"
)

// A registration does not show whether it was written at a subscriber or at its publisher. So a replica that writes at
// a subscriber first leaves a cutover row in rescind_peers, with the subscription's ID as its node. No list can have
// that row's name.
const cutoverName = `$1::text || ' at a subscriber'`

// recordCutover inserts the cutover row if the database is a subscriber.
func recordCutover(ctx context.Context, db database, cluster string, log *slog.Logger) error {
	changed, err := db.exec(ctx, insertCutover)
	if changed > 0 {
		log.Warn("this database is a subscriber, and now takes the list's logouts; a replica that writes to the same "+
			"list at the publisher would stop the replication", "cluster", cluster)
	}
	return err
}

// askIfSubscriptionsAreVisible returns a row if the role may run fromSubscriptions.
var askIfSubscriptionsAreVisible = sqldb.SQL{Postgres: `SELECT 1
	FROM unnest(ARRAY['pg_subscription', 'pg_stat_subscription', 'pg_subscription_rel', 'pg_database']) AS name
	HAVING bool_and(has_any_column_privilege(to_regclass(name), 'SELECT') IS TRUE)`}

// insertCutover runs the statement of that name. A refusal is no error, because a role that cannot see subscriptions
// never looks for the cutover row. The server logs each refusal, so later calls first ask whether the role has the
// rights.
func (p pool) insertCutover(ctx context.Context, server *sqldb.Server) (changed int64, err error) {
	if !server.IsPostgres {
		return 0, nil
	}
	release := p.turns.take(ctx, insertCutover)
	defer release()

	if p.isCutoverRefused.Load() {
		if areVisible, err := p.Probe(ctx, askIfSubscriptionsAreVisible, new(int)); !areVisible {
			return 0, err
		}
	}
	changed, err = p.Exec(ctx, insertCutover.sql(), p.cluster)
	isRefused := sqldb.IsRefusal(err)
	p.isCutoverRefused.Store(isRefused)
	if isRefused {
		return 0, nil
	}
	return changed, err
}
