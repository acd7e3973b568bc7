package cluster_test

import (
	"rescind/cluster"
	"rescind/cluster/drivers"
)

func init() { cluster.UseDrivers(drivers.WithNATSTemplate) }
