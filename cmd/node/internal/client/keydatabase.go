package client

import (
	"cmp"
	"context"

	"github.com/spf13/pflag"

	"rescind/internal/storage/sqllog"
	"rescind/internal/wiring/config"
)

// KeyDatabase is the database from which a command reads the cluster key.
type KeyDatabase struct{ flags databaseFlags }

// AddKeyDatabase adds the flags --database and --database-file to fs.
func AddKeyDatabase(fs *pflag.FlagSet) KeyDatabase {
	d := KeyDatabase{flags: addDatabaseFlags(fs)}
	fs.Lookup("database").Usage = "`URL` of the database in which the members keep their list"
	return d
}

// IsGiven reports whether one of the flags is set.
func (d KeyDatabase) IsGiven() bool { return d.flags.given() != "" }

// ClusterKey returns the key of the list that cfg names. Without the flags, it uses the database in cfg. If givenKey is
// not nil, ClusterKey checks that the list has that key.
func (d KeyDatabase) ClusterKey(ctx context.Context, e Env, cfg *config.Config, givenKey []byte) (_ []byte, err error) {
	if err := d.flags.check("keys follower"); err != nil {
		return nil, err
	}
	if !d.IsGiven() {
		if *d.flags.url, err = cfg.DatabaseURL(); err != nil {
			return nil, Usage("%w", err)
		}
	}
	db, err := d.flags.openPool(e)
	if err != nil {
		return nil, Usage("--%s: %w", cmp.Or(d.flags.given(), "store.url"), err)
	}
	defer db.Close()

	key, err := sqllog.InspectKey(ctx, db, cfg.Cluster.Name, givenKey)
	if err != nil && !sqllog.NeedsOperator(err) {
		return nil, &ExitError{Code: ExitUnreachable, Err: err}
	}
	return key, err
}
