package engine

import (
	"cmp"
	"context"
	"log/slog"

	"rescind/internal/keys"
	"rescind/internal/rules"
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

// RecordSettings makes a node with a database record how it names and dates tokens, for the commands that use only the
// database. claims holds the text of sqllog.Settings.Claims for each issuer. With any store, a member also sends them
// to its followers. A standby that verifies no tokens sends those that the other members have recorded, so its owner
// must repeat the call to pass changes on. While the standby cannot read them, it sends those that it has read last.
func RecordSettings(ctx context.Context, n *Node, claims map[string]string) {
	isStandby := len(claims) == 0 && n.state.database != nil && n.feed.enabled()
	if !isStandby {
		n.feed.setSettings(claims)
	} else if recorded, err := n.state.database.RecordedClaims(ctx); err == nil {
		n.feed.setSettings(recorded)
	}
	if n.state.database == nil {
		return
	}

	var all []sqllog.Settings
	for issuer, text := range claims {
		all = append(all, sqllog.Settings{
			Issuer: issuer, Lifetime: n.cfg.tokenSettings().Lifetime, Fingerprints: n.cfg.fingerprints(), Claims: text,
		})
	}
	n.state.database.SetSettings(ctx, all)
}

func (c Config) fingerprints() keys.Fingerprints {
	return keys.FingerprintsOf(c.TokenSecrets, c.Key, c.Cluster)
}
