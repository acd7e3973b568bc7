package sqllog

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"rescind/internal/keys"
	"rescind/internal/storage/sqldb"
)

// SettingsTable holds how the replicas of each list name and date the tokens of each issuer. It holds no secret.
var SettingsTable = sqldb.Tables{
	Names: "rescind_settings",
	Create: sqldb.SQL{
		Postgres: "CREATE TABLE IF NOT EXISTS rescind_settings (cluster text, issuer text, lifetime_ms bigint NOT NULL,\n" +
			"  fingerprints bigint NOT NULL, claims text NOT NULL, PRIMARY KEY (cluster, issuer));\n",
		MySQL: "CREATE TABLE IF NOT EXISTS rescind_settings (cluster varbinary(64), issuer varbinary(2048),\n" +
			"  lifetime_ms bigint NOT NULL, fingerprints bigint NOT NULL, claims mediumtext CHARACTER SET utf8mb4 NOT NULL,\n" +
			"  PRIMARY KEY (cluster, issuer)) ENGINE=InnoDB;\n",
	},
}

// Settings is one row of SettingsTable. Running replicas write their rows again every few minutes, so a script or a
// rollback leaves no lasting trace.
type Settings struct {
	Issuer       string
	Lifetime     time.Duration
	Fingerprints keys.Fingerprints
	Claims       string // This is JSON, with the aliases and the claims' settings.
}

// recordSettingsEvery is how often a running replica writes its rows again.
const recordSettingsEvery = 2 * time.Minute

func readAllSettings(ctx context.Context, db database) (all []Settings, err error) {
	var row Settings
	var lifetime, fingerprints int64
	_, err = db.query(ctx, readSettings, nil, []any{&row.Issuer, &lifetime, &fingerprints, &row.Claims}, func() error {
		row.Lifetime = time.Duration(lifetime) * time.Millisecond
		row.Fingerprints = keys.Fingerprints(fingerprints)
		all = append(all, row)
		return nil
	})
	return all, err
}

// ownSettings is what a replica records.
type ownSettings struct {
	mu       sync.Mutex // mu guards these fields, and is held while they are written to the table.
	rows     []Settings
	isLoaded bool // The replica has joined its list, so it may write.
	isDenied bool // The role may not create or use the table.
}

// SetSettings sets what this replica records. After Load, it also records that at once.
func (l *Log) SetSettings(ctx context.Context, rows []Settings) {
	ctx, cancel := l.whileOpen(ctx)
	defer cancel()
	l.settings.mu.Lock()
	defer l.settings.mu.Unlock()
	l.settings.rows = rows
	if l.settings.isLoaded {
		l.introduceLocked(ctx)
	}
}

// introduce is the last step of Load.
func (l *Log) introduce(ctx context.Context) {
	l.settings.mu.Lock()
	defer l.settings.mu.Unlock()
	l.settings.isLoaded = true
	l.introduceLocked(ctx)
}

// keepSettings writes the rows again if the table has lost or changed them.
func (l *Log) keepSettings(ctx context.Context) error {
	if !l.settings.mu.TryLock() { // SetSettings is writing them.
		return nil
	}
	defer l.settings.mu.Unlock()
	if l.settings.isDenied {
		return nil
	}
	_, err := l.recordLocked(ctx)
	return err
}

// recordLocked writes those of this replica's settings that the table lacks, and returns the rows that it found.
func (l *Log) recordLocked(ctx context.Context) (found []Settings, err error) {
	if len(l.settings.rows) == 0 {
		return nil, nil
	}
	err = l.writing.do(ctx, func() error {
		return l.db.Using(ctx, SettingsTable, func() (err error) {
			found, err = readAllSettings(ctx, l.db)
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	for _, own := range l.settings.rows {
		if slices.Contains(found, own) {
			continue
		}
		_, err := l.write(ctx, saveSettings, own.Issuer, own.Lifetime.Milliseconds(), int64(own.Fingerprints), own.Claims)
		if err != nil {
			return found, err
		}
	}
	return found, nil
}

// introduceLocked records new settings, and warns if they suggest another application. The replica
// works without the table.
func (l *Log) introduceLocked(ctx context.Context) {
	found, err := l.recordLocked(ctx)
	l.settings.isDenied = errors.Is(err, sqldb.ErrRights)
	if l.settings.isDenied {
		l.cfg.Logger.Warn("could not record this replica's settings; logouts work, but commands with --database do not",
			"error", err)
	}
	for _, own := range l.settings.rows {
		for _, row := range found {
			if row.Issuer == own.Issuer && row.Fingerprints.ShareNothing(own.Fingerprints) {
				l.cfg.Logger.Warn("this replica shares no secret with those that used this list before; if it is another "+
					"application, give it its own RESCIND_CLUSTER_NAME, or a logout of a user here also ends the user with "+
					"that ID there; otherwise give all replicas the same secret, unless you have just replaced it",
					"cluster", l.cfg.Cluster, "issuer", own.Issuer)
			}
		}
	}
}
