package sqllog

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"rescind/internal/keys"
	"rescind/internal/recordfmt"
	"rescind/internal/retry"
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
			"  PRIMARY KEY (cluster, issuer)) ENGINE=InnoDB ROW_FORMAT=DYNAMIC;\n",
	},
}

// Settings is one row of SettingsTable. Running replicas write their rows again every few minutes.
type Settings struct {
	Issuer       string
	Lifetime     time.Duration
	Fingerprints keys.Fingerprints
	Claims       string // This is JSON, with the aliases and the claims' settings.
}

const (
	// recordSettingsEvery is how often a running replica writes its rows again.
	recordSettingsEvery = 2 * time.Minute

	// retrySettingsAfter is the pause after a failed write of those rows.
	retrySettingsAfter = recordSettingsEvery / 10
)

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

// RecordedClaims returns Settings.Claims of each issuer in the table.
func (l *Log) RecordedClaims(ctx context.Context) (map[string]string, error) {
	rows, err := readAllSettings(ctx, l.db)
	if err != nil && !errors.Is(err, sqldb.ErrNoTable) {
		return nil, err
	}
	claims := map[string]string{}
	for _, row := range rows {
		claims[row.Issuer] = row.Claims
	}
	return claims, nil
}

// ownSettings is what a replica records.
type ownSettings struct {
	dueAt atomic.Int64 // The rows are written again at this time on the steady clock.

	mu         sync.Mutex // mu guards the fields below, and is held while they are written to the table.
	rows       []Settings
	isProposed bool // See ProposeSettings.
	isLoaded   bool // The replica has joined its list, so it may write.
	isDenied   bool // The role may not create or use the table.
	isCompared bool // The rows have been compared with those that the table held before.
}

// SetSettings sets what this replica records. After Load, it also records that at once.
func (l *Log) SetSettings(ctx context.Context, rows []Settings) { l.setSettings(ctx, rows, false) }

// ProposeSettings is SetSettings for a process that may be a script, whose settings must not replace those of the
// application. It only adds rows; see Settings.yieldsTo.
func (l *Log) ProposeSettings(ctx context.Context, rows []Settings) { l.setSettings(ctx, rows, true) }

func (l *Log) setSettings(ctx context.Context, rows []Settings, isProposed bool) {
	ctx, cancel := l.whileOpen(ctx)
	defer cancel()
	l.settings.mu.Lock()
	defer l.settings.mu.Unlock()
	l.settings.isCompared = l.settings.isCompared && l.settings.isProposed // The secrets are the proposal's.
	l.settings.rows = rows
	l.settings.isProposed = isProposed
	l.recordLocked(ctx)
}

// introduce records the settings of a replica that has just joined its list.
func (l *Log) introduce(ctx context.Context) {
	l.settings.mu.Lock()
	defer l.settings.mu.Unlock()
	l.settings.isLoaded = true
	l.recordLocked(ctx)
}

// scheduleSettings makes the next write of the rows due after pause.
func (l *Log) scheduleSettings(pause time.Duration) {
	l.settings.dueAt.Store(int64(l.cfg.Steady() + pause))
}

// keepSettings restores the rows that the table has lost or changed, if their next write is due.
func (l *Log) keepSettings(ctx context.Context) {
	if l.cfg.Steady() < time.Duration(l.settings.dueAt.Load()) {
		return
	}
	if !l.settings.mu.TryLock() { // SetSettings is writing them.
		return
	}
	defer l.settings.mu.Unlock()
	l.recordLocked(ctx)
}

// recordLocked writes this replica's settings, if it may. A replica works without the table, so a failure only makes
// keepSettings try again soon.
func (l *Log) recordLocked(ctx context.Context) {
	own := &l.settings
	mayWrite := own.isLoaded && !own.isDenied
	if !mayWrite || len(own.rows) == 0 {
		return
	}

	// This takes no lane, because recreating the table takes seconds, and logouts must not wait for that.
	err := l.db.Using(ctx, SettingsTable, func() error { return l.writeMissingLocked(ctx) })
	switch {
	case err == nil:
		l.scheduleSettings(retry.Jitter(recordSettingsEvery))
	case errors.Is(err, sqldb.ErrRights):
		own.isDenied = true
		l.cfg.Logger.Warn("could not record this replica's settings; logouts work, but commands with --database "+
			"do not, and a script with wrong settings may get no error", "error", err)
	default:
		l.scheduleSettings(retrySettingsAfter)
	}
}

// writeMissingLocked writes the rows that the table lacks.
func (l *Log) writeMissingLocked(ctx context.Context) error {
	found, err := readAllSettings(ctx, l.db)
	if err != nil {
		return err
	}
	if !l.settings.isCompared {
		l.settings.isCompared = true
		l.warnOfOtherSecretsLocked(found)
	}
	for _, own := range l.settings.rows {
		mustYield := l.settings.isProposed && slices.ContainsFunc(found, own.yieldsTo)
		if mustYield || slices.Contains(found, own) {
			continue
		}
		_, err := l.db.exec(ctx, saveSettings, own.Issuer, own.Lifetime.Milliseconds(), int64(own.Fingerprints), own.Claims)
		if err != nil {
			return err
		}
	}
	return nil
}

// yieldsTo reports whether the recorded row other keeps the proposed row s from being written: both name one issuer, or
// s has the default issuer, whose guard accepts the tokens of every issuer.
func (s Settings) yieldsTo(other Settings) bool {
	return s.Issuer == other.Issuer || s.Issuer == recordfmt.GuardIssuer
}

func (l *Log) warnOfOtherSecretsLocked(found []Settings) {
	for _, own := range l.settings.rows {
		for _, row := range found {
			if row.Issuer == own.Issuer && row.Fingerprints.ShareNothing(own.Fingerprints) {
				l.cfg.Logger.Warn("this replica shares no secret with those that last used this list. If it is another "+
					"application, give it its own RESCIND_CLUSTER_NAME, or a logout of user 42 here also ends user 42 "+
					"there. Otherwise give all replicas the same secret. Ignore this if you have just replaced the secret",
					"cluster", l.cfg.Cluster, "issuer", own.Issuer)
			}
		}
	}
}
