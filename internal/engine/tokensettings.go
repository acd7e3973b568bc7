package engine

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"log/slog"
	"slices"
	"sync"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/keys"
	"rescind/internal/replica"
)

// maxFingerprints is how many fingerprints of 16 bits fit into a heartbeat.
const maxFingerprints = 4

// tokenSettings returns what the node tells its peers about its tokens. A secret's fingerprint is 16 bits of a MAC
// under the cluster key, and is never shown. A node with too many secrets announces none, and so causes no false
// finding.
func (c Config) tokenSettings() gossip.TokenSettings {
	s := gossip.TokenSettings{Lifetime: c.MaxLifetime.Truncate(time.Millisecond)}
	if len(c.TokenSecrets) > maxFingerprints {
		return s
	}
	key := keys.Derive(keys.RingOf(c.Key).Secrets[0], "token secrets of "+c.Cluster) // Key rotations keep Secrets[0].
	for _, secret := range c.TokenSecrets {
		mac := hmac.New(sha256.New, key[:])
		mac.Write(secret)
		s.Secrets = s.Secrets<<16 | uint64(max(1, binary.BigEndian.Uint16(mac.Sum(nil))))
	}
	return s
}

// shareNoSecret reports whether two nodes have both announced fingerprints, and have none in common.
func shareNoSecret(ours, theirs uint64) bool {
	for a := ours; a != 0; a >>= 16 {
		for b := theirs; b != 0; b >>= 16 {
			if uint16(a) == uint16(b) {
				return false
			}
		}
	}
	return ours != 0 && theirs != 0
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
	storing  sync.Mutex    // held during store

	// warnAt holds when each current difference is logged next. Only compare uses it.
	warnAt map[ReasonKind]time.Duration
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
		if shareNoSecret(c.own.Secrets, m.Tokens.Secrets) && !Has(reasons, ReasonSecretsDiffer) {
			reasons = append(reasons, because(ReasonSecretsDiffer, "this replica and %.80q share no secret, so each "+
				"refuses the other's tokens: give both the same guard.Config.Secret, or list the other one in "+
				"OtherSecrets", m.Name))
		}
	}
	now := rescind.MillisOf(c.state.now())
	if !v.clockOff && (c.remember || Has(reasons, ReasonLifetimesDiffer)) {
		c.replica.NoteLifetime(longest, now)
	}
	if _, isDue := c.replica.DueLifetime(now); isDue {
		signal(c.due)
	}
	c.warnAfter(0, ReasonSecretsDiffer, reasons, v.at)
	c.warnAfter(usualRollout, ReasonLifetimesDiffer, reasons, v.at)
	return reasons
}

// warnAfter logs the reason of this kind once it has lasted for delay, and then every hour.
func (c *tokenComparer) warnAfter(delay time.Duration, kind ReasonKind, reasons []Reason, now time.Duration) {
	i := slices.IndexFunc(reasons, func(r Reason) bool { return r.Kind == kind })
	switch at, isKnown := c.warnAt[kind]; {
	case i < 0:
		delete(c.warnAt, kind)
	case !isKnown:
		c.warnAt[kind] = now + delay
	case now >= at:
		c.warnAt[kind] = now + time.Hour
		c.log.Warn(reasons[i].Text)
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
	c.storing.Lock()
	defer c.storing.Unlock()
	record, isDue := c.replica.DueLifetime(rescind.MillisOf(c.state.now()))
	if !isDue || !c.state.isReady() || c.state.checkAccepting() != nil {
		return
	}
	ctx, cancel := context.WithTimeout(rescind.AsAdministrator(ctx), storageGrace)
	defer cancel()
	if _, err := c.writer.submit(ctx, time.Now(), "", record, rescind.AckLocal); err != nil {
		c.log.Warn("could not store the longest token lifetime; do not lower the lifetime until this is fixed", "error", err)
	}
}

// Retention returns how long a revocation without an expiry lasts. That is normally MaxLifetime. If a present or former
// peer has a longer lifetime, that lifetime applies until its tokens have expired.
func (n *Node) Retention() time.Duration { return n.replica.Retention(rescind.MillisOf(n.cfg.Now())) }
