// Package startup starts the member or the follower that settings describe. 'rescind serve' and package guard/auto both
// use it, so a setting means the same in both. It links no gRPC and no NATS server.
package startup

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"rescind"
	"rescind/cluster"
	"rescind/httpapi"
	"rescind/httpapi/ssf"
	"rescind/internal/engine"
	"rescind/internal/engine/drivers"
	"rescind/internal/storage/durable"
	"rescind/internal/wiring/config"
	"rescind/internal/wiring/settingtext"
)

// Node is a running node: a member, which is a [cluster.Node], or a follower.
type Node interface {
	httpapi.Node
	ssf.Node
	Suspend(context.Context, rescind.Suspension, rescind.Ack) (rescind.Receipt, error)
	Reinstate(context.Context, rescind.Reinstatement, rescind.Ack) (rescind.Receipt, error)
	Ready() <-chan struct{}
	Failed() <-chan struct{}
	Err() error
	SetPolicy(cluster.Policy) error
	SetTransportKeys([][]byte) error
	GossipAddr() string
	Shutdown(context.Context) error
	Close() error
}

// Options are what the process decides, besides the settings.
type Options struct {
	Capacity Capacity

	// GossipBytes bounds inbound gossip streams. 0 leaves the transport's own bound.
	GossipBytes int64

	// NATSServer is the server of nats.embedded, or nil. The caller supplies it, so that this package links none.
	NATSServer cluster.NATSServer

	// DB is the database of store.kind sql. The caller supplies and closes it, so that this package links no driver.
	DB *sql.DB

	// Issuer names the issuer of a guard, which the settings do not list. It may be empty.
	Issuer string

	// These fields mean the same as in cluster.Config. A follower ignores them.
	RememberLifetime bool
	TokenSecrets     [][]byte

	// Logger receives the node's log. nil means slog.Default().
	Logger *slog.Logger
}

// Capacity bounds a member's revocations.
type Capacity struct {
	Records int // the most revocations that the node stores
	Bytes   int // the memory for their tables and filter; 0 means no bound
}

// Start starts the member or the follower that cfg describes, and does not wait until it is ready. A member
// with a database and without a key first fetches the stored key. ctx governs only that wait.
func Start(ctx context.Context, cfg *config.Config, opts Options) (Node, error) {
	if len(cfg.Follow.Parents) > 0 {
		return startFollower(cfg, cmp.Or(opts.Logger, slog.Default()))
	}
	c, err := clusterConfig(cfg, opts)
	if err != nil {
		return nil, err
	}
	if c, err = c.WithStoredKey(ctx); err != nil {
		return nil, err
	}
	member, err := drivers.All.Start(c)
	if err != nil {
		return nil, err
	}
	return (*cluster.Node)(member), nil
}

// Validate returns the error that Start would return before it uses the data directory or the network.
func Validate(cfg *config.Config, opts Options) error {
	if err := checkDiskStore(cfg); err != nil {
		return err
	}
	if len(cfg.Follow.Parents) > 0 {
		c, err := followerConfig(cfg, nil)
		if err != nil {
			return err
		}
		return c.Validate()
	}
	opts.DB = new(sql.DB) // Validate does not use the database.
	c, err := clusterConfig(cfg, opts)
	if err != nil {
		return err
	}
	if c.SQL != nil && c.Key == nil {
		c.Key = make([]byte, 32) // This stands for the stored key.
	}
	return drivers.All.Validate(c)
}

// checkDiskStore refuses the settings that need the storage engine, if the program was built without the engine.
func checkDiskStore(cfg *config.Config) error {
	switch {
	case linksDiskStore:
		return nil
	case cfg.StoresOnDisk():
		return fmt.Errorf("data.dir: %w, or unset data.dir and set store.kind to sql, memory or jetstream", durable.ErrNoDisk)
	case cfg.Events.ReceiversFile != "":
		return fmt.Errorf("events.receivers-file: undelivered events are kept in data.dir, but %w", durable.ErrNoDisk)
	}
	return nil
}

// clusterConfig returns the member that cfg describes, and reads its keys.
func clusterConfig(cfg *config.Config, opts Options) (engine.Config, error) {
	key, err := cfg.ClusterKey()
	if err != nil {
		return engine.Config{}, err
	}
	c := engine.Config{
		Cluster: cfg.Cluster.Name, Name: cfg.Node.Name, Key: key, DataDir: cfg.Data.Dir,
		JoinTimeout: cfg.Cluster.JoinTimeout,
		Members:     cfg.Cluster.Members, MaxMembers: cfg.Cluster.MaxMembers, Bootstrap: cfg.Cluster.Bootstrap,
		MaxLifetime: cfg.Tokens.MaxLifetime, Issuers: issuerNames(cfg, opts), Logger: opts.Logger,
		RememberLifetime: opts.RememberLifetime, TokenSecrets: opts.TokenSecrets,
	}.With(Policy(cfg, opts.Capacity))
	c.RevokeDoubleUsed = cfg.OneTime.OnDoubleUse == "end-session"
	if cfg.OneTime.Strict && !cfg.InDatabase() {
		c.OneTime = &engine.OneTime{
			Buckets: cfg.OneTime.Buckets, Replicas: cfg.OneTime.Replicas, Domain: cfg.Store.Domain,
			DangerouslyAssumeSync: cfg.OneTime.DangerouslyAssumeSync,
		}
	}
	if cfg.Store.Kind == "jetstream" {
		c.SharedLog = &engine.SharedLog{
			Stream: cfg.Store.Stream, Domain: cfg.Store.Domain, Replicas: cfg.Store.Replicas,
			MaxBytes: cfg.Store.MaxBytes, DangerouslyAssumeSync: cfg.Store.DangerouslyAssumeSync,
		}
	}
	if cfg.InMemory() {
		c.Memory = &engine.Memory{EmptyUntil: cfg.Store.EmptyUntil}
	}
	if cfg.InDatabase() {
		if opts.DB == nil {
			return c, errors.New("store.kind is sql, but guard.Config.DB is nil; set that field to the application's *sql.DB")
		}
		c.SQL, c.DataDir = opts.DB, ""
		c.SQLSetup.IsUnnamed = !cfg.Given("cluster.name")
		c.RememberLifetime = true // Replicas that gossip does not connect cannot compare their lifetimes.
	}
	if cfg.Gossip.Bind != "" || cfg.InDatabase() && !cfg.Gossip.Off {
		c.Gossip = &engine.Gossip{
			Bind: cfg.Gossip.Bind, Advertise: cfg.Gossip.Advertise, Join: cfg.Gossip.Join, Regional: cfg.Gossip.Regional,
			MaxStreamBytes: opts.GossipBytes,
		}
	}
	if cfg.NATS.URL != "" || cfg.NATS.Embedded != "" {
		c.NATS = natsOf(cfg.NATS, opts.NATSServer)
	}
	if f := cfg.Follow; f.Listen != "" {
		c.Followers = &engine.Followers{Listen: f.Listen, Limits: followLimits(f)}
	}
	c.TransportKeys, err = cfg.TransportKeys()
	return c, err
}

// issuerNames returns the names under which the node's tokens are filed.
func issuerNames(cfg *config.Config, opts Options) []string {
	names := []string{opts.Issuer, cfg.Issuer.URL}
	for _, i := range cfg.Tokens.Issuers {
		names = append(append(names, i.Issuer), i.IssuerAliases...)
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" || strings.HasSuffix(name, "/*") })
}

// Policy returns the settings that a running node can change. Ack and ForgetAfter are zero unless they are given,
// because their defaults depend on the store of the running node, which a reload cannot change.
func Policy(c *config.Config, capacity Capacity) cluster.Policy {
	p := cluster.Policy{
		MaxRevocations: capacity.Records,
		MaxBytes:       capacity.Bytes,
		IssuerShare:    issuerShare(c),
		RefuseIsolated: c.Revocations.Isolated == "refuse",
		RejectStale:    c.Checks.OnStale == settingtext.RejectStale,
		StrictChecks:   c.Checks.OnStale == settingtext.StrictChecks,
		MaxStaleness:   c.Checks.MaxStaleness,
		VersionWait:    c.Checks.VersionWait,
	}
	if c.Given("revocations.ack") {
		p.Ack = c.Revocations.Ack
	}
	if c.Given("cluster.forget-after") {
		p.ForgetAfter = c.Cluster.ForgetAfter
	}
	return p
}

// issuerShare returns the per-issuer quota, or 0 (no quota) if the node trusts fewer than two issuers. Rescind's own
// issuer counts as one.
func issuerShare(c *config.Config) int {
	issuers := len(c.Tokens.Issuers)
	if c.Issuer.URL != "" {
		issuers++
	}
	if issuers < 2 {
		return 0
	}
	return c.Revocations.IssuerShare
}

func natsOf(n config.NATS, server cluster.NATSServer) *engine.NATS {
	return &engine.NATS{
		URL: n.URL, Embed: server,
		CredsFile: n.CredsFile, NKeyFile: n.NKeyFile, TokenFile: n.TokenFile, User: n.User, PasswordFile: n.PasswordFile,
		CAFile: n.CAFile, CertFile: n.CertFile, KeyFile: n.KeyFile,
	}
}
