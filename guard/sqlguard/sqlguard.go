// Package sqlguard opens a guard that keeps its list in the application's database, and needs nothing else.
//
//	g, err := sqlguard.Open(ctx, guard.Config{Secret: secret, Lifetime: 24 * time.Hour, DB: db})
//	if err != nil {
//		log.Fatal(err)
//	}
//	defer g.Close()
//	mux.Handle("GET /me", g.Protect(me))
//	mux.HandleFunc("POST /logout", g.Logout)
//
// The guard is the one that [rescind/guard/auto] opens with RESCIND_GOSSIP_OFF=true, in a much smaller program. It is
// for small APIs, serverless platforms, workers and scripts. Checks stay in memory. The guard listens on no port, so
// the other replicas read a logout from the database, and a logout takes 400 ms unless the replica is alone. Replicas
// of both packages share one list, so changing the import is a rolling update. While a replica of this package runs,
// logouts take 400 ms at all replicas.
//
// Open needs no variable, and reads these once. They mean what docs/reference/configuration.md says:
//
//   - RESCIND_CLUSTER_KEY or RESCIND_CLUSTER_KEY_FILE, if the database is not to store the key
//   - RESCIND_CLUSTER_NAME
//   - RESCIND_REVOCATIONS_MAX
//   - RESCIND_CHECKS_ON_STALE and RESCIND_CHECKS_MAX_STALENESS
//
// It ignores RESCIND_GOSSIP_OFF, and logs one warning that names any other RESCIND_* variables.
package sqlguard

import (
	"context"
	"errors"

	"rescind/guard"
	"rescind/guard/internal/opening"
	"rescind/internal/engine"
	"rescind/internal/issuertext"
	"rescind/internal/storage/sqllog"
	"rescind/internal/wiring/settingtext"
	"rescind/token"
)

// Open loads the list from cfg.DB, which must be PostgreSQL, MySQL or MariaDB, and returns a guard once it can check
// tokens. ctx governs only this wait: if ctx ends first, the error says what Open was waiting for.
//
// Close the guard before you close cfg.DB, so that the other replicas stop waiting for this one.
func Open(ctx context.Context, cfg guard.Config) (*guard.Guard, error) {
	if cfg.DB == nil {
		return nil, errors.New("sqlguard: guard.Config.DB is nil; set it to the application's *sql.DB, or use package " +
			"guard/auto, which also works without a database")
	}
	app, cfg := opening.Split(cfg)
	r := &replica{starting: ctx, app: app, environ: opening.Environ(cfg.Getenv, settingtext.Variables())}
	return guard.Open(ctx, r, cfg)
}

// replica is the guard's backend.
type replica struct {
	starting context.Context // This is the context of Open.
	app      opening.Application
	environ  []string
	node     *engine.Node // Start sets this field.
}

// Start reads the settings and starts the node.
func (r *replica) Start() (guard.Node, error) {
	s, err := readSettings(r.environ)
	if err != nil {
		return nil, opening.Error("sqlguard", err)
	}
	r.app.Warn(s.warnings...)

	cfg, err := engine.Config{
		Cluster:          s.cluster,
		Name:             opening.UniqueName(),
		Key:              s.key,
		SQL:              r.app.DB,
		SQLSetup:         sqllog.Setup{IsUnnamed: s.isUnnamed},
		MaxLifetime:      r.app.Lifetime,
		RememberLifetime: true, // Without gossip, replicas cannot compare their lifetimes.
		TokenSecrets:     r.app.Secrets,
		Issuers:          []string{r.app.Issuer},
		MaxRevocations:   s.maxRevocations,
		RejectStale:      s.onStale == settingtext.RejectStale,
		StrictChecks:     s.onStale == settingtext.StrictChecks,
		MaxStaleness:     s.maxStaleness,
		Logger:           r.app.Logger,
	}.WithStoredKey(r.starting)
	if err != nil {
		return nil, opening.Error("sqlguard", err)
	}

	var noDrivers engine.Drivers
	if r.node, err = noDrivers.Start(cfg); err != nil {
		return nil, opening.Error("sqlguard", err)
	}
	return engine.AsPublic(r.node), nil
}

// RecordSettings keeps the guard's settings in the database.
func (r *replica) RecordSettings(ctx context.Context, _ *token.Verifier, entry issuertext.Entry) {
	engine.RecordSettings(ctx, r.node, issuertext.Texts(entry.TrustedIssuer))
}

// Serve waits for the node.
func (r *replica) Serve(ctx context.Context, _ *token.Verifier, _ string) error {
	reasons := func() []string { return engine.Words(r.node.Status().Reasons) }
	return opening.Error("sqlguard", opening.AwaitReady(ctx, r.node, reasons))
}

// Close stops the node, which ends its registration in the database.
func (r *replica) Close() error { return r.node.Close() }
