package server

import (
	"log/slog"
	"net/netip"
	"slices"

	"rescind/internal/network/admission"
	"rescind/internal/wiring/config"
)

// limits bound the connections, requests and memory that unauthenticated clients can take. A nil limiter admits
// everything, so the zero value has no bounds.
type limits struct {
	// http, admin and grpc count the connections to each listener. They are nil if the listener is not configured.
	http, admin, grpc *admission.Limiter

	requests    *admission.Limiter // counts HTTP/2 requests
	calls       *admission.Limiter // counts gRPC calls whose message has not arrived
	gossipBytes int64              // bounds inbound gossip streams; 0 leaves the transport's own bound
}

// newLimits divides the process's file descriptors, and the budget's memory for clients, among the listeners.
func newLimits(c *config.Config, budget memoryBudget, log *slog.Logger) limits {
	uses := admission.Uses{Admin: c.Admin.Addr != "", GRPC: c.GRPC.Addr != "", Gossip: c.Gossip.Bind != ""}
	plan := admission.PlanFor(admission.Process{Files: admission.Files(), Memory: budget.clients}, uses)
	l := limits{
		http:        admission.NewLimiter("connections to http.addr", plan.HTTP, log),
		requests:    admission.NewLimiter("requests of HTTP/2", plan.Requests, log),
		gossipBytes: plan.GossipBytes,
	}
	if uses.Admin {
		l.admin = admission.NewLimiter("connections to admin.addr", plan.Admin, log)
	}
	if uses.GRPC {
		l.grpc = admission.NewLimiter("connections to grpc.addr", plan.GRPC, log)
		l.calls = admission.NewLimiter("calls of gRPC without a message", plan.Calls, log)
	}
	log.Debug("admission limits", "http", plan.HTTP, "admin", plan.Admin, "grpc", plan.GRPC,
		"requests", plan.Requests, "calls", plan.Calls, "gossip_bytes", plan.GossipBytes)
	return l
}

// all returns the limiters that exist.
func (l limits) all() []*admission.Limiter {
	return slices.DeleteFunc([]*admission.Limiter{l.http, l.admin, l.grpc, l.requests, l.calls},
		func(limiter *admission.Limiter) bool { return limiter == nil })
}

// trustProxies exempts the proxies from the limit per address, because each has many clients behind it.
func (l limits) trustProxies(proxies []netip.Prefix) {
	isProxy := func(a netip.Addr) bool {
		return slices.ContainsFunc(proxies, func(p netip.Prefix) bool { return p.Contains(a) })
	}
	for _, limiter := range l.all() {
		limiter.SetKnown(isProxy)
	}
}

// stats returns the usage of each limiter, for the metrics.
func (l limits) stats() (all []admission.Stats) {
	for _, limiter := range l.all() {
		all = append(all, limiter.Stats())
	}
	return all
}
