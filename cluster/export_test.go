package cluster

import (
	"context"

	"github.com/nats-io/nats.go"

	"rescind/internal/network/delivery"
)

// allDrivers is drivers.All, and virtualDrivers are the same drivers with NATS clients that dial the virtual network.
// Package drivers imports this one, so only the external test package can supply the values.
var allDrivers, virtualDrivers Drivers

// UseDrivers sets the drivers with which the tests start nodes. Its argument is drivers.WithNATSTemplate.
func UseDrivers(withNATSTemplate func(*nats.Conn) Drivers) {
	allDrivers = withNATSTemplate(nil)
	virtualDrivers = withNATSTemplate(virtualNATSTemplate)
	virtualDrivers.NATSURL = nil // That template has only a dialer.
}

// testDrivers returns the real drivers. In virtual time, it replaces the transports with those of virtualnet_test.go,
// except that a real NATS server gets the real client.
func testDrivers() Drivers {
	if !isVirtualTime() {
		return allDrivers
	}

	d := virtualDrivers
	d.OpenMemberlist, d.Listen = openVirtualGossip, listenIdly
	d.OpenNATS = func(e delivery.Endpoint, url string, c *NATS) (delivery.NATSClient, error) {
		if realServerAt(url) != nil {
			return virtualDrivers.OpenNATS(e, url, c)
		}
		return openVirtualNATS(e, url, c)
	}
	return d
}

// allowOpenCluster sets ServeStale if cfg describes disks with peers but without Members, which cannot start otherwise.
func allowOpenCluster(cfg Config) Config {
	isOpen := cfg.hasDisk() && !cfg.isStandalone() && len(cfg.Members) == 0
	cfg.ServeStale = cfg.ServeStale || isOpen && cfg.hasDefaultOnStale()
	return cfg
}

func testStart(cfg Config) (*Node, error) { return Start(allowOpenCluster(cfg).using(testDrivers())) }
func (c Config) testValidate() error      { return allowOpenCluster(c).using(allDrivers).Validate() }

func testOpen(ctx context.Context, cfg Config) (*Node, error) {
	return Open(ctx, allowOpenCluster(cfg).using(testDrivers()))
}

func (c Config) using(d Drivers) Config {
	c.Drivers = d
	return c
}
