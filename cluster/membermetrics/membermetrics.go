// Package membermetrics exports the status of a member as Prometheus metrics. Each metric is one row of a table.
//
//	prometheus.MustRegister(membermetrics.Of(node))
//
// A program with a guard uses [rescind/guard/guardmetrics], which includes these metrics.
package membermetrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"rescind/cluster"
	"rescind/internal/base/telemetry/promtable"
)

type (
	metric[S any] promtable.Row[S]
	put           = promtable.Put
)

// Node provides the status that the metrics export.
type Node interface{ Status() cluster.Status }

// Of returns the collector of a member that an application embeds.
func Of(n Node) prometheus.Collector {
	return OfServer(n, func() bool { return false }, Rows)
}

// OfServer returns a collector with the given rows. The member counts as not ready while isDraining returns true.
func OfServer(n Node, isDraining func() bool, rows []metric[status]) prometheus.Collector {
	look := func() status {
		s := status{Status: n.Status(), draining: isDraining()}
		s.count()
		return s
	}
	return promtable.Of(look, rows)
}

// putAll makes one series of each count; the names are the node's own.
func putAll(put put, counts map[string]uint64) {
	for name, n := range counts {
		put(n, name)
	}
}
