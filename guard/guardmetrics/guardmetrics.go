// Package guardmetrics exports the metrics of a guard to Prometheus.
//
//	registry.MustRegister(guardmetrics.Of(g))
//
// The metrics have the same names as in 'rescind serve', so the same alerts apply. The package imports neither Pebble,
// memberlist nor NATS. It is separate from the packages that open a guard, so that only programs that import it compile
// the Prometheus client library.
package guardmetrics

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"rescind/cluster/membermetrics"
	"rescind/follow/follower"
	"rescind/follow/followermetrics"
	"rescind/guard"
	"rescind/internal/base/telemetry/promtable"
	"rescind/token/tokenmetrics"
)

var errNoFollower = errors.New("guardmetrics: this guard is not a follower; use guardmetrics.Of or auto.Metrics for it")

// Of returns the metrics of g and its node, for the application's own registry. g may come from any package.
func Of(g *guard.Guard) prometheus.Collector {
	member, isMember := g.Node().(membermetrics.Node)
	if _, hasPromise := g.Node().(interface{ Promise() error }); hasPromise && !isMember {
		return OfFollower(g)
	}

	all := prometheus.NewRegistry() // A registry is also a collector.
	all.MustRegister(tokenmetrics.OfVerifier(g.Verifier()))
	if isMember {
		all.MustRegister(membermetrics.Of(member))
	}
	return all
}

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
