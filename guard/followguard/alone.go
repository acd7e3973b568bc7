package followguard

import (
	"cmp"
	"context"
	"errors"
	"time"

	"rescind"
	"rescind/guard"
	"rescind/guard/internal/opening"
	"rescind/internal/replica"
	"rescind/internal/wiring/settingtext"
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
	start := func() (opening.Started, error) {
		node := replica.NewLone(replica.LoneConfig{
			Now:            time.Now,
			MaxLifetime:    cfg.Lifetime,
			MaxRevocations: opening.DefaultCapacity(),
		})
		return opening.Started{Node: loneNode{Lone: node}, Close: node.Close}, nil
	}
	g, err := guard.Open(ctx, &opening.Backend{Package: "followguard", StartNode: start}, cfg)
	if err != nil {
		return nil, err
	}
	app.Warn(errAlone.Error())
	return g, nil
}

// loneNode is the node of a guard without a parent.
type loneNode struct{ *replica.Lone }

// Promise is like follower.Node.Promise, but never returns nil.
func (loneNode) Promise() error { return errAlone }
