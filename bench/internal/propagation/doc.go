// Package propagation measures how long a token outlives its logout.
//
// With --quick or --api, [RunPropagation] measures the window of API replicas, by package apiwindow. Otherwise it
// measures nodes: in this process beside bare transports, or in a running cluster through its HTTP API. A [Workload]
// then makes the revocations, a [Round] records when each arrives at each node, and a [Series] of rounds yields the
// figures.
package propagation
