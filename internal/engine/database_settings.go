package engine

import (
	"cmp"
	"context"
	"errors"
	"log/slog"

	"rescind/internal/rules"
	"rescind/internal/storage/sqldb"
	"rescind/internal/storage/sqllog"
)

// WithStoredKey returns c with the key that its database stores, if c has a database and no key. It waits while the
// database is unavailable, and founds the list if there is none; see sqllog.FetchKey.
func (c Config) WithStoredKey(ctx context.Context) (_ Config, err error) {
	if c.SQL == nil || len(c.Key) > 0 {
		return c, nil
	}
	log := cmp.Or(c.Logger, slog.Default()).With("component", "rescind")
	c.SQLSetup, err = sqllog.FetchKey(ctx, c.SQL, cmp.Or(c.Cluster, rules.DefaultCluster), c.SQLSetup.IsUnnamed, log)
	c.Key = c.SQLSetup.StoredKey
	return c, err
}

// IssuerSettings say how a node names and dates tokens.
type IssuerSettings struct {
	Claims map[string]string // The map has the text of sqllog.Settings.Claims for each issuer.

	// IsTentative means that the process may be a script; see sqllog.Log.ProposeSettings.
	IsTentative bool
}

// RecordSettings makes a node with a database record its settings, for standbys and for the commands that use only the
// database. With any store, a member also sends them to its followers. A standby that verifies no tokens sends those
// that the other members have recorded, so its owner must repeat the call to pass changes on. While the standby cannot
// read them, it sends those that it has read last.
func RecordSettings(ctx context.Context, n *Node, settings IssuerSettings) {
	n.backend.recordSettings(ctx, settings)
}

// RecordedSettings returns IssuerSettings.Claims as the node's database holds them. The result is nil if the node has
// no database, or if its role may not read the settings. It is empty, but not nil, if no replica has recorded any yet.
func RecordedSettings(ctx context.Context, n *Node) (map[string]string, error) {
	return n.backend.recordedSettings(ctx)
}

func (d *databaseBackend) recordSettings(ctx context.Context, settings IssuerSettings) {
	feed := d.node.feed
	if isStandby := len(settings.Claims) == 0 && feed.enabled(); !isStandby {
		feed.setSettings(settings.Claims)
	} else if recorded, err := d.RecordedClaims(ctx); err == nil {
		feed.setSettings(recorded)
	}

	var all []sqllog.Settings
	for issuer, text := range settings.Claims {
		all = append(all, sqllog.Settings{
			Issuer: issuer, Lifetime: d.cfg.tokenSettings().Lifetime, Fingerprints: d.cfg.fingerprints(), Claims: text,
		})
	}
	if settings.IsTentative {
		d.ProposeSettings(ctx, all)
	} else {
		d.SetSettings(ctx, all)
	}
}

func (d *databaseBackend) recordedSettings(ctx context.Context) (map[string]string, error) {
	claims, err := d.RecordedClaims(ctx)
	if errors.Is(err, sqldb.ErrRights) { // Replicas work without the table.
		return nil, nil
	}
	return claims, err
}
