package follower

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"rescind"
	"rescind/follow/stream"
	"rescind/internal/base/defaults"
	"rescind/internal/base/secret"
	"rescind/internal/network/netpolicy"
	"rescind/internal/protocol/keys"
	"rescind/internal/replica"
)

// Config configures a follower. Parents is required. Key is also required if any address is not a loopback address.
type Config struct {
	secret.Redacted[*Config]

	// Parents lists the members or relays that this node may follow. Each entry is host:port, or dns+name:port for
	// all addresses of a DNS name. The node follows one parent at a time, and rejects parents that belong to a
	// different cluster than its first parent.
	Parents []string

	// Key is the line that 'rescind keys follower' prints. It lets the node read and submit revocations, but not
	// act as a member. Empty means the publicly known key, which a cluster without cluster.key-file uses.
	Key string

	// Listen, if not empty, makes this node a relay that other followers can connect to at this host:port. A relay
	// needs the key that 'rescind keys follower --relay' prints.
	Listen string

	// Limits restricts the resources that a relay's followers may use.
	Limits stream.Limits

	// Name identifies the node in logs and status output. Empty means the host name.
	Name string

	// MaxLifetime is the longest lifetime of a token that this node accepts. 0 means the
	// members' maximum, which also caps a longer value. Revocations always last for the
	// members' maximum. If no parent states that maximum, this value takes its place, and
	// 0 means 30 days. It is at most rescind.MaxLifetimeLimit.
	MaxLifetime time.Duration

	// Leases makes the node ask a parent with a database for leases. A token is then refused here as soon as its logout
	// has returned, while [Node.Promise] returns nil. In return, a check may wait up to 1.1 s for an overdue lease, and
	// logouts wait for this node. StrictChecks implies Leases.
	Leases bool

	// OnSettings, if not nil, receives the settings that the parent has recorded for each issuer, before the node is
	// ready and whenever they change. It needs Leases, and must not block. The texts are for package guard to read.
	OnSettings func(texts map[string]string)

	// Conflict, if not nil, returns why the parent's logouts do not apply to this node's tokens, or nil. Promise then
	// returns that error, and under StrictChecks, Check returns rescind.Stale. It needs Leases. Each strict check calls
	// it, so it must not take a lock or allocate.
	Conflict func() error

	// Policy holds the settings that can be changed while the node is running.
	Policy

	// Logger receives the node's log messages. nil means slog.Default().
	Logger *slog.Logger

	// Now is the wall clock, as in cluster.Config; nil means time.Now.
	Now func() time.Time
}

// Policy is a struct of the settings that [Node.SetPolicy] can change:
//
//   - MaxStaleness (time.Duration) limits the node's lag. 0 means 10 s. By default, Check returns rescind.Stale once no
//     parent that is itself in touch has answered for that long; see [rescind/cluster.Config.MaxStaleness]. A
//     member on JetStream may be behind for 5 s more.
//   - ServeStale (bool) makes Check always answer from the revocations that this node has.
//   - RejectStale (bool) makes Check return rescind.Stale whenever the staleness bound is unknown or exceeds
//     MaxStaleness, and so also while the database is down for every replica. It overrides ServeStale.
//   - StrictChecks (bool) implies RejectStale, and also makes Check return rescind.Stale unless a lease covers the
//     check's arrival; see Config.Leases.
//   - VersionWait (time.Duration) is the longest time that WaitFor waits. 0 means 1 s.
//   - Ack (rescind.Ack) replaces rescind.AckDefault in the revocations that this node makes or forwards. 0 leaves the
//     choice to the member that stores the revocation.
type Policy = replica.Policy

func validatePolicy(p Policy) error {
	if p.MaxStaleness < 0 || p.VersionWait < 0 {
		return errNegative
	}
	return p.Ack.Validate()
}

var errNegative = errors.New("no duration may be negative; 0 means the default")

// Validate returns an error if c is invalid. Start runs the same checks before it uses the network.
func (c Config) Validate() error {
	_, _, err := c.withDefaults()
	return err
}

// withDefaults returns c with defaults in place of zero values, and its parsed keys, or an error if c is invalid.
func (c Config) withDefaults() (Config, stream.Keys, error) {
	fail := func(err error) (Config, stream.Keys, error) { return c, stream.Keys{}, fmt.Errorf("follower: %w", err) }
	err := validatePolicy(c.Policy)
	if err != nil {
		return fail(err)
	}
	if c.MaxLifetime < 0 {
		return fail(errNegative)
	}
	if c.Limits, err = c.Limits.Resolved(); err != nil {
		return fail(fmt.Errorf("Config.Limits: %w", err))
	}
	if c.MaxLifetime > rescind.MaxLifetimeLimit {
		return fail(
			fmt.Errorf("Config.MaxLifetime is %v; at most %v are allowed", c.MaxLifetime, rescind.MaxLifetimeLimit),
		)
	}
	if c.Name == "" {
		host, err := os.Hostname()
		if err != nil {
			return fail(fmt.Errorf("Config.Name is empty and the host has no name: %w", err))
		}
		c.Name = host
	}
	c.Logger = cmp.Or(c.Logger, slog.Default()).With("component", "rescind")
	if c.Key == "" {
		if remote := netpolicy.FirstRemote(append([]string{c.Listen}, c.Parents...)...); remote != "" {
			return fail(fmt.Errorf("without Config.Key only loopback addresses are allowed, and %s is not one; 'rescind keys "+
				"follower' derives a key from the cluster key", remote))
		}
		return c, stream.DeriveKeys(keys.Secret(nil), defaults.Cluster), nil
	}
	k, err := stream.ParseKeys(c.Key)
	if err != nil {
		return fail(fmt.Errorf("Config.Key: %w", err))
	}
	return c, k, nil
}
