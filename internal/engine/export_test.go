package engine

import "context"

// allDrivers is drivers.All. That package imports this one, so only the external test package can supply the value.
var allDrivers Drivers

// UseDrivers sets the drivers with which the tests start nodes.
func UseDrivers(d Drivers) { allDrivers = d }

// testDrivers returns the real drivers. In virtual time, it replaces the transports with those of virtualnet_test.go.
func testDrivers() Drivers {
	d := allDrivers
	if isVirtualTime() {
		d.OpenMemberlist, d.OpenNATS, d.Listen = openVirtualGossip, openVirtualNATS, listenIdly
	}
	return d
}

func Start(cfg Config) (*Node, error)                     { return testDrivers().Start(cfg) }
func Open(ctx context.Context, cfg Config) (*Node, error) { return testDrivers().Open(ctx, cfg) }
func (c Config) Validate() error                          { return allDrivers.Validate(c) }
