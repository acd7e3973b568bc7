// Package guardmetrics exports the metrics of a guard from [rescind/guard/followguard] to Prometheus.
//
//	registry.MustRegister(guardmetrics.OfFollower(g))
//
// The metrics have the same names as in 'rescind serve', so the same alerts apply. The package links none of a member's
// code. It is separate from followguard, so that only programs that import it compile the Prometheus client library.
package guardmetrics

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"rescind/follow/follower"
	"rescind/follow/followermetrics"
	"rescind/guard"
	"rescind/internal/telemetry/promtable"
	"rescind/token/tokenmetrics"
)

var errNoFollower = errors.New("guardmetrics: this guard is not a follower; use auto.Metrics for it")

// OfFollower returns the metrics of g and its node. If g is not a follower, registering the result fails.
func OfFollower(g *guard.Guard) prometheus.Collector {
	all := prometheus.NewRegistry() // A registry is also a collector.
	all.MustRegister(tokenmetrics.OfVerifier(g.Verifier()))

	switch node := g.Node().(type) {
	case *follower.Node:
		all.MustRegister(followermetrics.Of(node))
	case interface{ Promise() error }:
		all.MustRegister(promtable.Of(node.Promise, withoutParent))
	default:
		return prometheus.CollectorFunc(func(metrics chan<- prometheus.Metric) {
			metrics <- prometheus.NewInvalidMetric(prometheus.NewInvalidDesc(errNoFollower), errNoFollower)
		})
	}
	return all
}

// withoutParent describes the node of RESCIND_CLUSTER_FOLLOW=none, which has nothing else to report.
var withoutParent = []promtable.Row[error]{{
	Name:   "next_request_guaranteed",
	Help:   "1 while a token is refused here as soon as its logout has returned.",
	Values: func(promise error, put promtable.Put) { put(promise == nil) },
}}
