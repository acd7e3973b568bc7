package engine

import "context"

// allDrivers is drivers.All. That package imports this one, so only the external test package can supply the value.
var allDrivers Drivers

// UseDrivers sets the drivers with which the tests start nodes.
func UseDrivers(d Drivers) { allDrivers = d }

func Start(cfg Config) (*Node, error)                     { return allDrivers.Start(cfg) }
func Open(ctx context.Context, cfg Config) (*Node, error) { return allDrivers.Open(ctx, cfg) }
func (c Config) Validate() error                          { return allDrivers.Validate(c) }
