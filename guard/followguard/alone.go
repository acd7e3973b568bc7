package followguard

import (
	"cmp"
	"context"
	"errors"
	"time"

	"rescind"
	"rescind/guard"
	"rescind/guard/internal/opening"
	list "rescind/internal/replica"
	"rescind/internal/wiring/settingtext"
	"rescind/token"
)

var errAlone = errors.New("RESCIND_CLUSTER_FOLLOW is none, so this guard has an empty list of its own, and no other " +
	"service's logout reaches it; outside development and tests, set the login service's host:port")

// isAlone reports whether environ asks for a guard without a parent.
func isAlone(environ []string) bool {
	parents := opening.NewReading(environ).TakeText(settingtext.Variable(settingtext.Parents.Key))
	return settingtext.IsNoParent(parents)
}

// openAlone returns a guard that has a list of its own.
func openAlone(ctx context.Context, app opening.Application, environ []string, cfg guard.Config) (*guard.Guard, error) {
	warnings, err := checkAloneSettings(environ)
	app.Warn(warnings...)
	if err != nil {
		return nil, opening.Error("followguard", err)
	}

	cfg.Lifetime = cmp.Or(cfg.Lifetime, rescind.MaxLifetimeLimit)
	node := list.NewLone(list.LoneConfig{
		Now:            time.Now,
		MaxLifetime:    cfg.Lifetime,
		MaxRevocations: opening.DefaultCapacity(),
	})
	g, err := guard.Open(ctx, loneNode{Lone: node}, cfg)
	if err != nil {
		return nil, err
	}
	app.Warn(errAlone.Error())
	return g, nil
}

// loneNode is both the node and the backend of a guard without a parent.
type loneNode struct{ *list.Lone }

// Start returns the node, which is always ready.
func (n loneNode) Start() (guard.Node, error) { return n, nil }

// Serve has nothing to wait for.
func (loneNode) Serve(context.Context, *token.Verifier, string) error { return nil }

// Promise is like follower.Node.Promise, but never returns nil.
func (loneNode) Promise() error { return errAlone }
