// Package drivers connects the engine to the stores and transports that need Pebble, memberlist or NATS.
package drivers

import "rescind/internal/engine"

// All starts a node with any store and any transport. With the build tag rescind_nodisk, it refuses a data directory.
var All = engine.Drivers{
	OpenDisk:       openDisk,
	OpenStream:     openStream,
	OpenBuckets:    openBuckets,
	OpenMemberlist: openMemberlist,
	OpenNATS:       openNATS,
	CheckNATS:      checkNATS,
}
