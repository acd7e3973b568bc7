package follower

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"rescind"
	"rescind/follow/stream"
	"rescind/internal/keys"
	"rescind/internal/netpolicy"
)

// Config says whom a node follows. Only Parents is required, and Key where one of them is
// not on this machine.
type Config struct {
	// Parents are members, or relays, that this node may follow: host:port each, or
	// dns+name:port for all addresses of a name. The node follows one parent at a time, and refuses parents outside
	// the cluster of its first parent.
	Parents []string

	// Key is the line that 'rescind keys follower' prints. It lets a node read
	// revocations and ask for new ones, and not pose as a member. Empty means the key
	// that everybody knows, which a cluster without cluster.key-file has.
	Key string

	// Listen makes this node a relay, which others may follow at this host:port. It
	// needs the key that 'rescind keys follower --relay' prints. Empty: nobody may.
	Listen string

	// Limits bound what those that follow a relay may take.
	Limits stream.Limits

	// Name is shown to people. Empty means the host's name.
	Name string

	// MaxLifetime is the longest lifetime of a token that this node accepts. 0 means the
	// members' maximum, which also caps a longer value. Revocations always last for the
	// members' maximum. If no parent states that maximum, this value takes its place, and
	// 0 means 30 days. It is at most rescind.MaxLifetimeLimit.
	MaxLifetime time.Duration

	// Policy is what can change while the node runs.
	Policy

	// Logger receives what an operator should know. nil means slog.Default().
	Logger *slog.Logger

	// Now is the wall clock, as in cluster.Config; nil means time.Now.
	Now func() time.Time
}

// Policy is what Node.SetPolicy can change.
type Policy struct {
	// RejectStale makes Check answer rescind.Stale once the staleness bound exceeds
	// MaxStaleness, of which 0 means 10 s. Otherwise it answers from what is known here.
	RejectStale  bool
	MaxStaleness time.Duration

	// VersionWait is how long WaitFor waits at the most. 0 means 1 s.
	VersionWait time.Duration

	// Ack replaces rescind.AckDefault in revocations made at this node or forwarded by it.
	// 0 leaves the choice to the member that stores the revocation.
	Ack rescind.Ack
}

func (p Policy) validate() error {
	if p.MaxStaleness < 0 || p.VersionWait < 0 {
		return errNegative
	}
	return p.Ack.Validate()
}

var errNegative = errors.New("no duration may be negative; 0 means the default")

// Validate says what is wrong with c, as Start does before it touches the network.
func (c Config) Validate() error {
	_, _, err := c.withDefaults()
	return err
}

// withDefaults returns c with its zero values resolved, and its keys, or what is wrong.
func (c Config) withDefaults() (Config, stream.Keys, error) {
	fail := func(err error) (Config, stream.Keys, error) { return c, stream.Keys{}, fmt.Errorf("follower: %w", err) }
	err := c.Policy.validate()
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
		for _, address := range append([]string{c.Listen}, c.Parents...) {
			if address != "" && !netpolicy.IsLoopback(strings.TrimPrefix(address, "dns+")) {
				return fail(
					fmt.Errorf(
						"without Config.Key only loopback addresses are allowed, and %s is not one; 'rescind keys follower' "+
							"derives a key from the cluster key",
						address,
					),
				)
			}
		}
		return c, stream.DeriveKeys(keys.Secret(nil), "rescind"), nil
	}
	k, err := stream.ParseKeys(c.Key)
	if err != nil {
		return fail(fmt.Errorf("Config.Key: %w", err))
	}
	return c, k, nil
}
