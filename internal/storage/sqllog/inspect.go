package sqllog

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"rescind/internal/storage/sqldb"
)

// Inspect returns what a command needs to use an existing list: the cluster key and the recorded settings. givenKey may
// be nil. Inspect changes nothing and does not wait, and its errors name what is missing.
func Inspect(ctx context.Context, db *sql.DB, cluster string, givenKey []byte) (key []byte, _ []Settings, _ error) {
	p := newPool(db, cluster)
	found, err := p.look(ctx)
	needsNoKeyTable := givenKey != nil && found.hasList && errors.Is(err, sqldb.ErrRights)
	switch {
	case errors.Is(err, sqldb.ErrNoTable):
		return nil, nil, p.noList(ctx)
	case err != nil && !needsNoKeyTable:
		return nil, nil, err
	case found.keyCheck == nil:
		return nil, nil, p.noList(ctx)
	case givenKey != nil && !found.fits(givenKey, cluster):
		return nil, nil, errors.New("the list in the database has another key; use the key of the application's replicas")
	case givenKey != nil:
		key = givenKey
	case found.key == nil:
		return nil, nil, errors.New("the list in the database has a given key; set RESCIND_CLUSTER_KEY to that key")
	default:
		key = found.key
	}

	settings, err := readAllSettings(ctx, p)
	switch {
	case errors.Is(err, sqldb.ErrNoTable), errors.Is(err, sqldb.ErrRights):
		return nil, nil, p.Lacks(SettingsTable, fmt.Errorf("%w: %w", errNoSettings, err))
	case err == nil && len(settings) == 0:
		return nil, nil, errNoSettings
	}
	return key, settings, err
}

var errNoSettings = errors.New("no replica has recorded its settings in rescind_settings; start one of this release")

// noList returns the error for a list that does not exist, with the lists that the user may have meant.
func (p pool) noList(ctx context.Context) error {
	server, err := p.Server(ctx)
	if err != nil {
		return err
	}
	missing := fmt.Sprintf("the database %s has no list with the name %q", server.Name, p.cluster)
	if others, _ := otherLists(ctx, p); len(others) > 0 {
		return fmt.Errorf("%s; it has %q, so set RESCIND_CLUSTER_NAME", missing, others)
	}
	if elsewhere := p.listsElsewhere(ctx); len(elsewhere) > 0 {
		return fmt.Errorf("%s; the tables are in %s", missing, strings.Join(elsewhere, "; "))
	}
	return fmt.Errorf("%s; use the URL of the application's database", missing)
}
