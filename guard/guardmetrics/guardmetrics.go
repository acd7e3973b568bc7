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

	all := ofGuard(g)
	if isMember {
		all.MustRegister(promtable.Without(membermetrics.Of(member), ready.Name))
	}
	return all
}

// OfFollower returns the metrics of g and its node. If g is not a follower, registering the result fails.
func OfFollower(g *guard.Guard) prometheus.Collector {
	all := ofGuard(g)

	switch node := g.Node().(type) {
	case *follower.Node:
		all.MustRegister(promtable.Without(followermetrics.Of(node), ready.Name))
	case interface{ Promise() error }:
		all.MustRegister(promtable.Of(node.Promise, withoutParent))
	default:
		return prometheus.CollectorFunc(func(metrics chan<- prometheus.Metric) {
			metrics <- prometheus.NewInvalidMetric(prometheus.NewInvalidDesc(errNoFollower), errNoFollower)
		})
	}
	return all
}

// ofGuard returns the metrics that every guard has. A registry is also a collector.
func ofGuard(g *guard.Guard) *prometheus.Registry {
	all := prometheus.NewRegistry()
	all.MustRegister(tokenmetrics.OfVerifier(g.Verifier()), promtable.Of(g.Host().IsReady, []promtable.Row[bool]{ready}))
	return all
}

// ready replaces the node's metric of that name, because a guard with a ready node can still be unable to check tokens.
var ready = promtable.Row[bool]{
	Name:   "ready",
	Help:   "1 if the node is ready to answer checks and is not shutting down.",
	Values: func(isReady bool, put promtable.Put) { put(isReady) },
}

// withoutParent describes the node of RESCIND_CLUSTER_FOLLOW=none, which has nothing else to report.
var withoutParent = []promtable.Row[error]{{
	Name:   "next_request_guaranteed",
	Help:   "1 while a token is refused here as soon as its logout has returned.",
	Values: func(promise error, put promtable.Put) { put(promise == nil) },
}}
