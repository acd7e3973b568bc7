// Package drivers connects a member to the stores that need Pebble or JetStream, and to the transports.
//
//	node, err := cluster.Open(ctx, cluster.Config{Drivers: drivers.All, DataDir: "/var/lib/rescind"})
//
// A member that keeps its list in a database or in memory needs only [rescind/cluster/transports], which links less.
package drivers

import (
	"github.com/nats-io/nats.go"

	"rescind/cluster"
	"rescind/cluster/transports"
)

// All starts a node with any store and any transport. With the build tag rescind_nodisk, it refuses a data directory.
var All = WithNATSTemplate(nil)

// WithNATSTemplate is like [All], but the node's connections to NATS copy the options of template; see
// [transports.Drivers].
func WithNATSTemplate(template *nats.Conn) cluster.Drivers {
	streams := jetStream{template: template}
	d := transports.Drivers(template)
	d.OpenDisk = openDisk
	d.OpenStream = streams.openStream
	d.OpenBuckets = streams.openBuckets
	return d
}

// jetStream opens the stores that NATS servers keep.
type jetStream struct{ template *nats.Conn }
