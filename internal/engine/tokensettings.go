package engine

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/keys"
	"rescind/internal/replica"
)

// tokenSettings returns what the node tells its peers about its tokens.
func (c Config) tokenSettings() gossip.TokenSettings {
	return gossip.TokenSettings{Lifetime: c.MaxLifetime.Truncate(time.Millisecond), Secrets: uint64(c.fingerprints())}
}

func (c Config) fingerprints() keys.Fingerprints {
	return keys.FingerprintsOf(c.TokenSecrets, c.Key, c.Cluster)
}

// usualRollout is how long lifetimes may differ before the log warns of it.
const usualRollout = 15 * time.Minute

// tokenComparer compares this node's token settings with those of its peers. It reports differences, and keeps the
// list's longest lifetime; see replica.Replica.Retention.
type tokenComparer struct {
	own      gossip.TokenSettings
	remember bool // Config.RememberLifetime
	state    *nodeState
	replica  *replica.Replica
	writer   *writer
	log      *slog.Logger
	due      chan struct{} // compare signals to run that the lifetime record must be stored

	// storing is the lock that store holds. With a mutex, the clock of testing/synctest would stop while Shutdown waits.
	storing chan struct{}

	secretsDiffer, lifetimesDiffer episode // Only compare uses these fields.
}

// compare returns the differences from the live peers in v. The loop calls it before it publishes v, so a joining node
// has its peers' lifetime before it is ready.
func (c *tokenComparer) compare(v *view) (reasons []Reason) {
	longest := c.own.Lifetime
	for _, m := range v.members {
		if !m.Alive || m.Tokens.Lifetime == 0 {
			continue
		}
		longest = max(longest, m.Tokens.Lifetime)
		if m.Tokens.Lifetime != c.own.Lifetime && !Has(reasons, ReasonLifetimesDiffer) {
			reasons = append(reasons, because(ReasonLifetimesDiffer, "the maximum token lifetime is %v here and %v at "+
				"%.80q: give all nodes the same guard.Config.Lifetime or tokens.max-lifetime",
				c.own.Lifetime, m.Tokens.Lifetime, m.Name))
		}
		sharesNoSecret := keys.Fingerprints(c.own.Secrets).ShareNothing(keys.Fingerprints(m.Tokens.Secrets))
		if sharesNoSecret && !Has(reasons, ReasonSecretsDiffer) {
			reasons = append(reasons, because(ReasonSecretsDiffer, "this replica and %.80q share no secret, so each "+
				"refuses the other's tokens: if they are two applications, give each its own RESCIND_CLUSTER_NAME; "+
				"otherwise give both the same guard.Config.Secret, or list the other one in OtherSecrets unless it has "+
				"leaked", m.Name))
		}
	}
	now := rescind.MillisOf(c.state.now())
	if !v.clockOff && (c.remember || Has(reasons, ReasonLifetimesDiffer)) {
		c.replica.NoteLifetime(longest, now)
	}
	if _, isDue := c.replica.DueLifetime(now); isDue {
		signal(c.due)
	}
	c.warnAfter(&c.secretsDiffer, 0, ReasonSecretsDiffer, reasons, v.at)
	c.warnAfter(&c.lifetimesDiffer, usualRollout, ReasonLifetimesDiffer, reasons, v.at)
	return reasons
}

// warnAfter logs the reason of this kind once it has lasted for delay, and then every hour.
func (c *tokenComparer) warnAfter(e *episode, delay time.Duration, kind ReasonKind, all []Reason, now time.Duration) {
	i := slices.IndexFunc(all, func(r Reason) bool { return r.Kind == kind })
	hasLasted := e.lasted(now, i >= 0) > delay
	if hasLasted && e.isDue(now, time.Hour) {
		c.log.Warn(all[i].Text)
	}
}

// run stores the lifetime record whenever it is due, until ctx ends. It waits until the node is ready, because the list
// that the node copies may have a longer lifetime.
func (c *tokenComparer) run(ctx context.Context, ready <-chan struct{}) {
	for wake := ready; ; wake = c.due {
		select {
		case <-ctx.Done():
			return
		case <-wake:
		}
		c.store(ctx)
	}
}

// store writes the lifetime record if it is due. Shutdown calls it too, so that even a brief run leaves that record.
func (c *tokenComparer) store(ctx context.Context) {
	c.storing <- struct{}{}
	defer func() { <-c.storing }()
	now := rescind.MillisOf(c.state.now())
	record, isDue := c.replica.DueLifetime(now)
	if !isDue || !c.state.isReady() || c.state.checkAccepting() != nil {
		return
	}
	if before := c.replica.StoredLifetime(now); before > 0 && before+time.Second < c.own.Lifetime {
		c.log.Warn("this node raises the list's token lifetime, so all nodes keep later logouts that long; give scripts "+
			"the application's own guard.Config.Lifetime or tokens.max-lifetime", "from", before.Round(time.Second),
			"to", c.own.Lifetime)
	}

	ctx, cancel := context.WithTimeout(rescind.AsAdministrator(ctx), storageGrace)
	defer cancel()
	if _, err := c.writer.submit(ctx, record, submission{start: time.Now(), ack: rescind.AckLocal}); err != nil {
		c.log.Warn("could not store the longest token lifetime; do not lower the lifetime until this is fixed", "error", err)
	}
}

// Retention implements [rescind/cluster.Node.Retention].
func (n *Node) Retention() time.Duration { return n.replica.Retention(rescind.MillisOf(n.cfg.Now())) }
