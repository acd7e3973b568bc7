// Package auto opens a guard whose node is described by the environment.
//
//	g, err := auto.Open(ctx, guard.Config{Secret: secret, Lifetime: 24 * time.Hour, DB: db})
//	if err != nil {
//		log.Fatal(err)
//	}
//	defer g.Close()
//	mux.Handle("GET /me", g.Protect(me))
//	mux.HandleFunc("POST /logout", g.Logout)
//
// Most programs need only this package, [rescind/guard] for the guard's methods, and [rescind/token] for the claims.
//
// The RESCIND_* variables are those of 'rescind serve'. They decide what the replica is:
//
//   - With guard.Config.DB, it is a member that keeps the list in that database, and finds the other replicas there. It
//     needs no variable, and no restart logs anybody out. The remaining cases apply without that field.
//   - With RESCIND_GOSSIP_JOIN or RESCIND_NATS_URL, and RESCIND_CLUSTER_KEY, it is a member that keeps the list in
//     memory. A logout holds while one replica that has it lives. If all replicas stop, users must log in again.
//   - With RESCIND_STORE_KIND=jetstream or RESCIND_DATA_DIR as well, it is a member with that store.
//   - With RESCIND_CLUSTER_FOLLOW, it is a follower. [rescind/guard/followguard] is the smaller import for that.
//   - With none of them, it is alone, in memory, and logs a warning. On a platform that runs replicas, [Open] fails
//     instead, unless RESCIND_CLUSTER_ALONE=true. It always fails in the processes of a prefork, such as Fiber's.
//
// RESCIND_ADMIN_ADDR serves the admin API, the metrics and the dashboard. A setting that this package cannot honour is
// an error; docs/reference/configuration.md marks the others. Settings are read once, so a change needs a restart.
package auto

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"rescind/guard"
	"rescind/guard/internal/opening"
	"rescind/internal/engine"
	"rescind/internal/issuertext"
	"rescind/internal/wiring/config"
	"rescind/internal/wiring/startup"
	"rescind/token"
)

// Open starts the node that the environment describes, and returns a guard once that node is ready. ctx governs only
// this wait: if ctx ends first, Open closes the node and returns an error that says why the node was not ready.
//
// cfg.Lifetime is the node's maximum token lifetime. A follower may leave it out, and then has its parent's. Close the
// guard before the program exits, so that the node hands its latest logouts to a peer.
func Open(ctx context.Context, cfg guard.Config) (*guard.Guard, error) {
	app, cfg := opening.Split(cfg)
	r := &replica{starting: ctx, app: app, environ: opening.Environ(cfg.Getenv, config.Variables())}
	return guard.Open(ctx, r, cfg)
}

// replica is the guard's backend: a node, and the admin server in front of it.
type replica struct {
	starting context.Context // This is the context of Open.
	app      opening.Application
	environ  []string

	settings *config.Config // set by Start
	node     startup.Node   // set by Start
	admin    *adminServer   // set by Serve if admin.addr is given
	closing  sync.Once
}

// Start reads the settings and starts the node.
func (r *replica) Start() (_ guard.Node, err error) {
	if r.settings, err = r.load(); err != nil {
		return nil, opening.Error("auto", err)
	}

	options := startup.Options{
		Capacity:         startup.Capacity{Records: r.settings.Revocations.Max},
		Issuer:           r.app.Issuer,
		TokenSecrets:     r.app.Secrets,
		DB:               r.app.DB,
		Logger:           r.app.Logger,
		RememberLifetime: !r.settings.InMemory(), // In memory, only a running peer can hand the list on.
	}
	if r.node, err = startup.Start(r.starting, r.settings, options); err != nil {
		return nil, opening.Error("auto", err)
	}
	return r.node, nil
}

func (r *replica) loader() config.Loader {
	return config.Loader{Environ: r.environ, Auto: true, HasDB: r.app.DB != nil}
}

// IsFollower reports whether the settings may describe a follower. If they are invalid, Start says so.
func (r *replica) IsFollower() bool {
	c, err := r.loader().Load()
	return err != nil || len(c.Follow.Parents) > 0
}

// AwaitParent waits for a follower.
func (r *replica) AwaitParent(ctx context.Context) error { return r.awaitReady(ctx) }

// load returns the node's settings, and logs what is doubtful about them.
func (r *replica) load() (*config.Config, error) {
	c, err := r.loader().Load()
	if err != nil {
		return nil, err
	}
	if c.Given("tokens.max-lifetime") && c.Tokens.MaxLifetime != r.app.Lifetime {
		return nil, fmt.Errorf("RESCIND_TOKENS_MAX_LIFETIME is %v, but guard.Config.Lifetime is %v; remove the variable, "+
			"because Lifetime is the maximum token lifetime", c.Tokens.MaxLifetime, r.app.Lifetime)
	}

	if r.app.Lifetime != 0 {
		c.SetMaxLifetime(r.app.Lifetime)
	}
	if !c.Given("revocations.max") {
		c.Revocations.Max = opening.DefaultCapacity()
	}
	// A node with a data directory keeps the host's plain name, by which cluster.members knows it.
	if c.Node.Name == "" && !c.StoresOnDisk() {
		c.Node.Name = opening.UniqueName()
	}

	r.app.Warn(config.IgnoredVariables(r.environ)...)
	r.app.Warn(c.Warnings()...)
	return c, nil
}

// RecordSettings tells the node the guard's settings.
func (r *replica) RecordSettings(ctx context.Context, verifier *token.Verifier, entry issuertext.Entry) {
	startup.RecordSettings(ctx, r.node, verifier, entry)
}

// Serve starts the admin server, and then waits for the node. In that order, 'rescind status' can show why a replica
// is not ready.
func (r *replica) Serve(ctx context.Context, verifier *token.Verifier, issuer string) (err error) {
	if r.settings.Admin.Addr != "" {
		if r.admin, err = r.serveAdmin(verifier, issuer); err != nil {
			return opening.Error("auto", err)
		}
	}
	return r.awaitReady(ctx)
}

func (r *replica) awaitReady(ctx context.Context) error {
	reasons := func() []string { return engine.Words(r.node.Status().Reasons) }
	return opening.Error("auto", opening.AwaitReady(ctx, r.node, reasons))
}

// Close stops the node first, which hands its unconfirmed revocations to a peer and ends the admin requests that wait
// for it. It then stops the admin server.
func (r *replica) Close() (err error) {
	r.closing.Do(func() {
		err = r.node.Close()
		if r.admin != nil {
			err = errors.Join(err, r.admin.close())
		}
	})
	return err
}
