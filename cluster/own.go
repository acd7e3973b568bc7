package cluster

import "rescind/internal/protocol/nodeapi"

// A node that lacked one of these methods would be treated as an application's own; see nodeapi.Adapt.
var _ nodeapi.Own = (*Node)(nil)
