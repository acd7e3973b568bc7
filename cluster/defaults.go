package cluster

import (
	"cmp"
	"log/slog"
	"slices"
	"time"

	"rescind"
	"rescind/internal/base/defaults"
	"rescind/internal/replica"
	"rescind/internal/storage/sqllog"
)

// withDefaults returns c with defaults in place of zero values, apart from Name. It checks nothing. Every default is
// derived from the given settings, and never from the result, so the order of the assignments does not matter.
func (c Config) withDefaults() Config {
	d := c
	d.Cluster = cmp.Or(c.Cluster, defaults.Cluster)
	d.SQLSetup.IsUnnamed = c.SQLSetup.IsUnnamed || c.Cluster == ""
	d.Members = sorted(c.Members)
	d.MaxMembers = cmp.Or(c.MaxMembers, defaults.MaxMembers)
	d.JoinTimeout = cmp.Or(c.JoinTimeout, defaults.JoinTimeout)
	d.ForgetAfter = cmp.Or(c.ForgetAfter, c.defaultForgetAfter())

	d.MaxLifetime = cmp.Or(c.MaxLifetime, defaults.MaxLifetime)
	d.MaxRevocations = cmp.Or(c.MaxRevocations, defaults.MaxRevocations)
	d.Ack = cmp.Or(c.Ack, c.defaultAck())

	d.RejectStale = c.rejectsStale()
	d.ServeStale = c.servesStale()
	d.MaxStaleness = c.maxStaleness()
	d.VersionWait = cmp.Or(c.VersionWait, replica.DefaultVersionWait)

	d.Logger = cmp.Or(c.Logger, slog.Default())
	if c.Now == nil {
		d.Now = time.Now
	}
	if c.EmptyUntil.IsZero() && c.Memory != nil {
		d.EmptyUntil = c.Memory.EmptyUntil
	}
	if c.NATS != nil && c.NATS.URL == "" && c.Drivers.NATSURL != nil {
		d.NATS = new(*c.NATS) // The caller's value must not change.
		d.NATS.URL = c.Drivers.NATSURL()
	}
	return d
}

// Of the three settings for a stale node, the strictest one applies.
func (c Config) rejectsStale() bool { return c.RejectStale || c.StrictChecks }
func (c Config) servesStale() bool  { return c.ServeStale && !c.rejectsStale() }

// hasDefaultOnStale reports whether none of those three settings is set. The server calls that checks.on-stale: auto.
func (c Config) hasDefaultOnStale() bool { return !c.ServeStale && !c.rejectsStale() }

// maxStaleness returns MaxStaleness, or its default.
func (c Config) maxStaleness() time.Duration {
	switch {
	case c.MaxStaleness != 0:
		return c.MaxStaleness
	case c.SharedLog != nil && c.hasDefaultOnStale():
		return defaults.MaxStalenessOnJetStream
	}
	return replica.DefaultMaxStaleness
}

func (c Config) defaultAck() rescind.Ack {
	hasDiskAndPeers := c.hasDisk() && !c.isStandalone()
	switch {
	case c.Memory != nil && c.servesStale():
		return defaults.AckInMemory
	case c.Memory != nil, len(c.Members) > 0, hasDiskAndPeers:
		return rescind.AckMajority
	}
	return rescind.AckLocal // The log is shared, or the node has no peers.
}

func (c Config) defaultForgetAfter() time.Duration {
	switch {
	case c.Memory != nil:
		return defaults.ForgetAfterInMemory(c.maxStaleness(), c.servesStale())
	case c.SQL != nil:
		return sqllog.RegistrationTTL
	}
	return defaults.ForgetAfter
}

func sorted(names []string) []string { return slices.Sorted(slices.Values(names)) }
