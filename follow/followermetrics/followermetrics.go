// Package followermetrics exports an embedded follower's metrics to Prometheus. It uses
// the same names as a node's /metrics, so the alert rules apply. It links in no code that
// only members need.
//
//	prometheus.MustRegister(followermetrics.Of(node))
package followermetrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"rescind"
	"rescind/follow/follower"
	"rescind/internal/base/telemetry/promtable"
)

// Of returns a collector of n's metrics for the caller to register. Each scrape calls n.Status once. Package
// token/tokenmetrics provides the metrics of verifiers and issuers. Package guard/guardmetrics provides all metrics of
// a guard.
func Of(n *follower.Node) prometheus.Collector {
	look := func() status { return status{Status: n.Status(), promise: n.Promise()} }
	return promtable.Of(look, ofFollower)
}

// status is a follower's state at the moment of a scrape.
type status struct {
	follower.Status
	promise error
}

type (
	metric promtable.Row[status]
	put    = promtable.Put
)

var ofFollower = []metric{
	{"ready", "1 if the node is ready to answer checks.", "",
		func(s status, put put) { put(s.Ready) }},
	{"out_of_touch", "1 while the node is ready, but answers checks with 503 because it is out of touch.", "",
		func(s status, put put) { put(s.Refusing) }},
	{"staleness_bound_seconds", "Upper bound on how far the node is behind the members; +Inf if unknown.", "",
		func(s status, put put) { put(promtable.Age(s.Staleness, s.Known)) }},
	{"next_request_guaranteed", "1 while a token is refused here as soon as its logout has returned.", "",
		func(s status, put put) { put(s.promise == nil) }},
	{"store_check_waits_total", "Checks that waited for a lease; absent unless the parent has a database.", "",
		func(s status, put put) {
			if s.LeasesOffered {
				put(s.Waits)
			}
		}},
	{"revocations", "Unexpired revocations on this node; a logout or a ban counts once.", "scope",
		func(s status, put put) {
			for _, scope := range rescind.Scopes() {
				put(s.Revocations[scope], scope.String())
			}
		}},
	{"revocations_bytes", "Memory used by revocations: the Bloom filter and the exact tables.", "",
		func(s status, put put) { put(s.Filter.Bytes) }},
	{"filter_false_positives_total", "Lookups that matched the Bloom filter but not the exact table.", "",
		func(s status, put put) { put(s.Filter.FalsePositives) }},
	{"records_reconciled_total", "Missing records that only anti-entropy found.", "",
		func(s status, put put) { put(s.Healed) }},
	{"memory_corruptions_total", "Parts of the revocation list in memory that were found corrupted.", "",
		func(s status, put put) { put(s.Unsound) }},
	{"revocations_pending", "Revocations that are in effect only at this follower; absent on a member.", "",
		func(s status, put put) { put(s.Pending) }},
	{"followers", "Direct and indirect followers of this node; absent if the node accepts no followers.", "",
		func(s status, put put) {
			if f := s.Followers; f != nil {
				put(len(f.Followers) + f.Below)
			}
		}},
}
