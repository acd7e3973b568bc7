package cluster

import (
	"cmp"
	"errors"
	"log/slog"
	"net"

	"rescind/internal/network/delivery"
	"rescind/internal/storage/durable"
)

// Drivers opens the stores and transports that need a large library: Pebble, memberlist or NATS. This package imports
// none of those, so a program links them only if it imports [rescind/cluster/transports] or
// [rescind/cluster/drivers].
//
// The zero value starts a node that has Config.SQL or Config.Memory, and no transport. Any other node needs the drivers
// for its settings.
//
// Set Config.Drivers to a value from one of those two packages. The fields are for those packages, and may change in
// any release.
type Drivers struct {
	// These functions open a data directory, the stream of Config.SharedLog, and the buckets of Config.OneTime.
	OpenDisk    func(cfg Config, k durable.StoreKeys, log *slog.Logger) (durable.Disk, error)
	OpenStream  func(cfg Config, natsURL string, k durable.StoreKeys, log *slog.Logger) (durable.Stream, error)
	OpenBuckets func(cfg Config, o durable.BucketOptions) (durable.Buckets, error)

	// These functions open the transports of Config.Gossip and Config.NATS.
	OpenMemberlist func(e delivery.Endpoint, o delivery.MemberlistOptions) (delivery.Memberlist, error)
	OpenNATS       func(e delivery.Endpoint, url string, c *NATS) (delivery.NATSClient, error)

	// NATSURL, if not nil, returns the default of NATS.URL.
	NATSURL func() string

	// CheckNATS returns an error if the URL and the credentials in c cannot be used together.
	CheckNATS func(c *NATS) error

	// Listen opens the port for followers. If it is nil, the node listens for TCP.
	Listen func(address string) (net.Listener, error)
}

func (d Drivers) listen(address string) (net.Listener, error) {
	if d.Listen == nil {
		return net.Listen("tcp", address)
	}
	return d.Listen(address)
}

var errNoStoreDrivers = errors.New(
	"cluster: a data directory and JetStream need drivers; set Config.Drivers to drivers.All")

// checkSupports returns an error if c needs a driver that d lacks.
func (d Drivers) checkSupports(c Config) error {
	var transports, stores error
	lacksGossip := c.Gossip != nil && d.OpenMemberlist == nil
	lacksNATS := c.NATS != nil && d.OpenNATS == nil
	if lacksGossip || lacksNATS {
		transports = errors.New("cluster: gossip and NATS need drivers; set Config.Drivers to transports.Drivers(nil)")
	}

	lacksDisk := c.DataDir != "" && c.needsDataDir() && d.OpenDisk == nil
	lacksJetStream := c.usesJetStream() && d.OpenStream == nil && d.OpenBuckets == nil
	if lacksDisk || lacksJetStream {
		stores = errNoStoreDrivers
	}
	return cmp.Or(stores, transports)
}
