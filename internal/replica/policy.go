package replica

import (
	"cmp"
	"time"

	"rescind"
)

// The defaults of Policy.
const (
	DefaultMaxStaleness = 10 * time.Second
	DefaultVersionWait  = time.Second
)

// Policy holds the settings that members and followers share and that can change at run time. It is public as
// follower.Policy, so the compatibility promise covers its fields.
type Policy struct {
	// RejectStale makes Check return rescind.Stale when the staleness bound is unknown or exceeds MaxStaleness.
	// Otherwise Check always answers from the revocations that this node has. A MaxStaleness of 0 means 10 s.
	RejectStale  bool
	MaxStaleness time.Duration

	// VersionWait is the longest time that WaitFor waits. 0 means 1 s.
	VersionWait time.Duration

	// Ack replaces rescind.AckDefault in revocations made at this node or forwarded by it. On a follower, 0 leaves the
	// choice to the member that stores the revocation.
	Ack rescind.Ack

	// StrictChecks implies RejectStale, and also makes Check return rescind.Stale unless a lease covers its arrival.
	StrictChecks bool
}

// Policy returns the policy in effect, with its defaults filled in.
func (r *Replica) Policy() Policy { return *r.policy.Load() }

// SetPolicy applies p to calls that begin afterwards.
func (r *Replica) SetPolicy(p Policy) {
	p.RejectStale = p.RejectStale || p.StrictChecks
	p.MaxStaleness = cmp.Or(p.MaxStaleness, DefaultMaxStaleness)
	p.VersionWait = cmp.Or(p.VersionWait, DefaultVersionWait)
	r.policy.Store(&p)
}

// Ack returns ack, or the policy's if ack is rescind.AckDefault.
func (r *Replica) Ack(ack rescind.Ack) rescind.Ack { return cmp.Or(ack, r.Policy().Ack) }

// MaxLifetime returns the maximum token lifetime of this node. Records last at least that long; see Retention.
func (r *Replica) MaxLifetime() time.Duration { return time.Duration(r.maxLifetime.Load()) }

// SetMaxLifetime changes the lifetime for the records that are made afterwards.
func (r *Replica) SetMaxLifetime(d time.Duration) { r.maxLifetime.Store(int64(d)) }
