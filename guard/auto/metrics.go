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
	node, isMember := g.Node().(metrics.Node)
	if _, hasPromise := g.Node().(interface{ Promise() error }); hasPromise && !isMember {
		return guardmetrics.OfFollower(g)
	}

	all := prometheus.NewRegistry() // A registry is also a collector.
	all.MustRegister(tokenmetrics.OfVerifier(g.Verifier()))
	if isMember {
		all.MustRegister(metrics.OfNode(node))
	}
	return all
}
