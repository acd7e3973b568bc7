package auto

import (
	"github.com/prometheus/client_golang/prometheus"

	"rescind/guard"
	"rescind/guard/guardmetrics"
	"rescind/httpapi/metrics"
	"rescind/token/tokenmetrics"
)

// Metrics returns the metrics of g and its node, for the application's own registry. They have the same names as in
// 'rescind serve', so the same alerts apply. g may also come from guard.New.
func Metrics(g *guard.Guard) prometheus.Collector {
	all := prometheus.NewRegistry() // A registry is also a collector.
	all.MustRegister(tokenmetrics.OfVerifier(g.Verifier()))
	switch node := g.Node().(type) {
	case metrics.Node:
		all.MustRegister(metrics.OfNode(node))
	case interface{ Promise() error }:
		return guardmetrics.OfFollower(g)
	}
	return all
}
