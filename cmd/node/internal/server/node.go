package server

import (
	"context"
	"log/slog"

	"rescind/cluster"
	"rescind/gossip/transport/embedded"
	"rescind/httpapi"
	"rescind/httpapi/ssf"
	"rescind/internal/config"
)

// Node is what a [Service] serves: a member, which is a [cluster.Node], or a follower.
type Node interface {
	httpapi.Node
	ssf.Node
	Ready() <-chan struct{}
	Failed() <-chan struct{}
	Err() error
	SetPolicy(cluster.Policy) error
	SetTransportKeys([][]byte) error
	GossipAddr() string
	Shutdown(context.Context) error
	Close() error
}

// startNode starts the member or the follower that cfg describes.
func startNode(cfg *config.Config, budget memoryBudget, l limits, log *slog.Logger) (Node, error) {
	if len(cfg.Follow.Parents) > 0 {
		return startFollower(cfg, log)
	}
	key, err := cfg.ClusterKey()
	if err != nil {
		return nil, err
	}
	own := clusterConfig(cfg, budget, key, log)
	if own.Gossip != nil {
		own.Gossip.MaxStreamBytes = l.gossipBytes
	}
	if own.TransportKeys, err = cfg.TransportKeys(); err != nil {
		return nil, err
	}
	return cluster.Start(own)
}

// clusterConfig returns the member that cfg describes, without its transport keys.
func clusterConfig(cfg *config.Config, budget memoryBudget, key []byte, log *slog.Logger) cluster.Config {
	c := cluster.Config{
		Cluster: cfg.Cluster.Name, Name: cfg.Node.Name, Key: key, DataDir: cfg.Data.Dir,
		JoinTimeout: cfg.Cluster.JoinTimeout, ForgetAfter: cfg.Cluster.ForgetAfter,
		Members: cfg.Cluster.Members, MaxMembers: cfg.Cluster.MaxMembers, Bootstrap: cfg.Cluster.Bootstrap,
		MaxLifetime: cfg.Tokens.MaxLifetime, Logger: log,
	}.With(policyOf(cfg, budget))
	c.RevokeDoubleUsed = cfg.OneTime.OnDoubleUse == "end-session"
	if cfg.OneTime.Strict {
		c.OneTime = &cluster.OneTime{
			Buckets: cfg.OneTime.Buckets, Replicas: cfg.OneTime.Replicas, Domain: cfg.Store.Domain,
			DangerouslyAssumeSync: cfg.OneTime.DangerouslyAssumeSync,
		}
	}
	if cfg.Store.Kind == "jetstream" {
		c.SharedLog = &cluster.SharedLog{
			Stream: cfg.Store.Stream, Domain: cfg.Store.Domain, Replicas: cfg.Store.Replicas,
			MaxBytes: cfg.Store.MaxBytes, DangerouslyAssumeSync: cfg.Store.DangerouslyAssumeSync,
		}
	}
	if cfg.Gossip.Bind != "" {
		c.Gossip = &cluster.Gossip{
			Bind: cfg.Gossip.Bind, Advertise: cfg.Gossip.Advertise, Join: cfg.Gossip.Join, Regional: cfg.Gossip.Regional,
		}
	}
	if cfg.NATS.URL != "" || cfg.NATS.Embedded != "" {
		c.NATS = natsOf(cfg.NATS)
	}
	if f := cfg.Follow; f.Listen != "" {
		c.Followers = &cluster.Followers{Listen: f.Listen, Limits: followLimits(f)}
	}
	return c
}

// policyOf returns the settings that a running node can change.
func policyOf(c *config.Config, m memoryBudget) cluster.Policy {
	return cluster.Policy{
		MaxRevocations: m.records, MaxBytes: m.setBytes, Ack: c.Revocations.Ack,
		IssuerShare:    issuerShare(c),
		ForgetAfter:    c.Cluster.ForgetAfter,
		RefuseIsolated: c.Revocations.Isolated == "refuse",
		RejectStale:    c.Checks.OnStale == "reject", MaxStaleness: c.Checks.MaxStaleness,
		VersionWait: c.Checks.VersionWait,
	}
}

// issuerShare returns the per-issuer quota, or 0 (no quota) if fewer than two issuers are configured.
func issuerShare(c *config.Config) int {
	if len(c.Tokens.Issuers) < 2 {
		return 0
	}
	return c.Revocations.IssuerShare
}

func natsOf(n config.NATS) *cluster.NATS {
	var server cluster.NATSServer
	if n.Embedded != "" {
		server = embedded.At(n.Embedded)
	}
	return &cluster.NATS{
		URL: n.URL, Embed: server,
		CredsFile: n.CredsFile, NKeyFile: n.NKeyFile, TokenFile: n.TokenFile, User: n.User, PasswordFile: n.PasswordFile,
		CAFile: n.CAFile, CertFile: n.CertFile, KeyFile: n.KeyFile,
	}
}
