package sqllog

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	"rescind"
	"rescind/internal/storage/sqldb"
)

// Inspect returns what a command needs to use an existing list: the cluster key and the recorded settings. givenKey may
// be nil. now reads this machine's clock, by which the command will date its records.
//
// Inspect changes nothing. It waits a few seconds for a silent database, which may be waking up, but not for one that
// refuses. Its errors name what is missing, and satisfy NeedsOperator unless the database is unavailable.
func Inspect(
	ctx context.Context, db *sql.DB, cluster string, givenKey []byte, now func() time.Time,
) ([]byte, []Settings, error) {
	p := newPool(db, cluster)
	defer p.Release()
	for retries := 0; ; retries++ {
		key, settings, err := p.inspect(ctx, givenKey, now)
		if !errors.Is(err, sqldb.ErrNoAnswer) || retries == visitorRetries {
			return key, settings, blameRowSecurity(ctx, p, err)
		}
	}
}

// InspectKey is like Inspect, for a command that needs only the key.
func InspectKey(ctx context.Context, db *sql.DB, cluster string, givenKey []byte) ([]byte, error) {
	p := newPool(db, cluster)
	defer p.Release()
	for retries := 0; ; retries++ {
		found, err := p.findList(ctx, givenKey)
		if !errors.Is(err, sqldb.ErrNoAnswer) || retries == visitorRetries {
			return found.key, blameRowSecurity(ctx, p, err)
		}
	}
}

// findList returns the sighting of an existing list. The sighting's key is givenKey, or else the stored key.
func (p pool) findList(ctx context.Context, givenKey []byte) (sighting, error) {
	found, err := p.look(ctx)
	needsNoKeyTable := givenKey != nil && found.hasList && errors.Is(err, sqldb.ErrRights)
	switch {
	case errors.Is(err, sqldb.ErrNoTable):
		return sighting{}, p.noList(ctx)
	case err != nil && !needsNoKeyTable:
		return sighting{}, err
	case found.keyCheck == nil:
		return sighting{}, p.noList(ctx)
	case givenKey != nil && !found.fits(givenKey, p.cluster):
		return sighting{}, sqldb.PermanentError("the list in the database has another key; use the key of its replicas")
	case givenKey != nil:
		found.key = givenKey
	case found.key == nil:
		return sighting{}, sqldb.PermanentError("the database does not store the list's key; set RESCIND_CLUSTER_KEY to " +
			"the key that the replicas use")
	}
	return found, nil
}

func (p pool) inspect(ctx context.Context, givenKey []byte, now func() time.Time) ([]byte, []Settings, error) {
	began := now()
	found, err := p.findList(ctx, givenKey)
	if err != nil {
		return nil, nil, err
	}

	var lead clockLead
	lead.measure(began, time.Unix(found.unixTime, 0), now())
	if lead.measured.Abs() > rescind.MaxClockSkew {
		return nil, nil, fmt.Errorf("%w (by %v)", errWrongClock, lead.measured.Abs().Round(time.Second))
	}

	settings, err := readAllSettings(ctx, p)
	switch {
	case errors.Is(err, sqldb.ErrNoTable), errors.Is(err, sqldb.ErrRights):
		return nil, nil, p.Lacks(SettingsTable, fmt.Errorf("%w: %w", errNoSettings, err))
	case err == nil && len(settings) == 0:
		return nil, nil, errNoSettings
	}
	return found.key, settings, err
}

const (
	errNoSettings = sqldb.PermanentError("no replica has recorded its settings in rescind_settings; start one of this " +
		"release")

	errWrongClock = sqldb.PermanentError("synchronise the clocks, or a logout would miss recent tokens or refuse new " +
		"ones: this machine's clock differs from the database's")
)

// noList returns the error for a list that does not exist, with the lists that the user may have meant.
func (p pool) noList(ctx context.Context) error {
	server, err := p.Server(ctx)
	if err != nil {
		return err
	}
	missing := sqldb.PermanentError(fmt.Sprintf("the database %s has no list with the name %q", server.Name, p.cluster))
	if others, _ := otherLists(ctx, p); len(others) > 0 {
		return fmt.Errorf("%w; it has %q, so set RESCIND_CLUSTER_NAME", missing, others)
	}
	if elsewhere := p.listsElsewhere(ctx); len(elsewhere) > 0 {
		return fmt.Errorf("%w; the tables are in %s", missing, strings.Join(elsewhere, "; "))
	}
	return fmt.Errorf("%w; use the URL of the application's database, and start the application first", missing)
}
