// Package drivers connects the engine to the stores and transports that need Pebble, memberlist or NATS.
package drivers

import (
	"github.com/nats-io/nats.go"

	"rescind/internal/engine"
)

// All starts a node with any store and any transport. With the build tag rescind_nodisk, it refuses a data directory.
var All = WithNATSTemplate(nil)

// WithNATSTemplate is like [All], but the node's connections to NATS copy the options of template, unless it is nil.
// The URL in the node's settings must name the template's servers.
func WithNATSTemplate(template *nats.Conn) engine.Drivers {
	d := natsDriver{template: template}
	return engine.Drivers{
		OpenDisk:       openDisk,
		OpenStream:     d.openStream,
		OpenBuckets:    d.openBuckets,
		OpenMemberlist: openMemberlist,
		OpenNATS:       d.openNATS,
		CheckNATS:      d.checkNATS,
	}
}

// natsDriver opens everything that connects to NATS.
type natsDriver struct{ template *nats.Conn }
