package cluster

import (
	"time"

	"rescind"
	"rescind/internal/replica"
)

// Policy holds the settings that can be changed while a node is running. Each field, including its zero value, has
// the same meaning as in [Config].
type Policy struct {
	MaxRevocations int
	MaxBytes       int
	IssuerShare    int
	Ack            rescind.Ack
	ForgetAfter    time.Duration
	RefuseIsolated bool
	RejectStale    bool
	MaxStaleness   time.Duration
	VersionWait    time.Duration
	StrictChecks   bool
	ServeStale     bool
}

// With returns a copy of c whose policy fields are taken from p.
func (c Config) With(p Policy) Config {
	c.MaxRevocations = p.MaxRevocations
	c.MaxBytes = p.MaxBytes
	c.IssuerShare = p.IssuerShare
	c.Ack = p.Ack
	c.ForgetAfter = p.ForgetAfter
	c.RefuseIsolated = p.RefuseIsolated
	c.RejectStale = p.RejectStale
	c.MaxStaleness = p.MaxStaleness
	c.VersionWait = p.VersionWait
	c.StrictChecks = p.StrictChecks
	c.ServeStale = p.ServeStale
	return c
}

func (c Config) policy() *Policy {
	return &Policy{
		MaxRevocations: c.MaxRevocations, MaxBytes: c.MaxBytes, IssuerShare: c.IssuerShare, Ack: c.Ack,
		ForgetAfter: c.ForgetAfter, RefuseIsolated: c.RefuseIsolated, RejectStale: c.RejectStale,
		MaxStaleness: c.MaxStaleness, VersionWait: c.VersionWait, StrictChecks: c.StrictChecks, ServeStale: c.ServeStale,
	}
}

// replicaPolicy returns the settings in p that apply to both members and followers.
func (p Policy) replicaPolicy() replica.Policy {
	return replica.Policy{
		RejectStale: p.RejectStale, MaxStaleness: p.MaxStaleness, VersionWait: p.VersionWait, Ack: p.Ack,
		StrictChecks: p.StrictChecks, ServeStale: p.ServeStale,
	}
}

// Validate returns an error if p is invalid.
func (p Policy) Validate() error {
	p.StrictChecks = false // Only the node knows whether it has a database.
	_, err := Config{DataDir: ".", Name: "x"}.With(p).resolved()
	return err
}

// SetPolicy applies p to all calls that start afterwards. If it returns an error, nothing has changed.
//
// Lowering a limit below the current usage deletes nothing: the node rejects new revocations until enough existing ones
// have expired. A member that has been unreachable for longer than the new ForgetAfter is removed within milliseconds,
// so an operator can lower ForgetAfter to remove a member that will not return.
func (n *Node) SetPolicy(p Policy) error {
	c, err := n.cfg.With(p).resolved()
	if err != nil {
		return err
	}
	n.writer.isAckConfigured.Store(p.Ack != rescind.AckDefault)
	n.state.setPolicy(c.policy())
	n.replica.SetPolicy(c.policy().replicaPolicy())
	n.set.SetLimits(c.MaxRevocations, c.MaxBytes)
	return nil
}

// MaxStaleness returns the Policy.MaxStaleness in effect.
func (n *Node) MaxStaleness() time.Duration { return n.replica.Policy().MaxStaleness }
