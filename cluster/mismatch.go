package cluster

import (
	"log/slog"
	"slices"
	"time"

	"rescind/cluster/internal/store"
	"rescind/gossip"
	"rescind/internal/protocol/keys"
)

// tokenSettings returns the token lifetime and the fingerprints of the secrets, which the node announces to its peers.
func (c Config) tokenSettings() gossip.TokenSettings {
	return gossip.TokenSettings{Lifetime: c.MaxLifetime.Truncate(time.Millisecond), Secrets: uint64(c.fingerprints())}
}

func (c Config) fingerprints() keys.Fingerprints {
	return keys.FingerprintsOf(c.TokenSecrets, c.Key, c.Cluster)
}

// hasTokenSettings reports whether m is alive, and has announced its token settings.
func hasTokenSettings(m gossip.Member) bool { return m.Alive && m.Tokens.Lifetime != 0 }

// usualRollout is how long lifetimes may differ before the log warns of it.
const usualRollout = 15 * time.Minute

// mismatchWatch warns of peers whose token lifetime or secrets differ from this node's. Only the loop uses it.
type mismatchWatch struct {
	own gossip.TokenSettings
	log *slog.Logger

	secretsDiffer, lifetimesDiffer store.Episode
}

// observe returns at most one reason for each kind of difference, and logs the differences that last.
func (w *mismatchWatch) observe(members []gossip.Member, now time.Duration) (reasons []Reason) {
	for _, m := range members {
		if !hasTokenSettings(m) {
			continue
		}
		if m.Tokens.Lifetime != w.own.Lifetime && !Has(reasons, ReasonLifetimesDiffer) {
			reasons = append(reasons, store.Because(ReasonLifetimesDiffer, "the maximum token lifetime is %v here and %v at "+
				"%.80q: give all nodes the same guard.Config.Lifetime or tokens.max-lifetime",
				w.own.Lifetime, m.Tokens.Lifetime, m.Name))
		}
		sharesNoSecret := keys.Fingerprints(w.own.Secrets).ShareNothing(keys.Fingerprints(m.Tokens.Secrets))
		if sharesNoSecret && !Has(reasons, ReasonSecretsDiffer) {
			reasons = append(reasons, store.Because(ReasonSecretsDiffer, "this replica and %.80q share no secret, so each "+
				"refuses the other's tokens: if they are two applications, give each its own RESCIND_CLUSTER_NAME; "+
				"otherwise give both the same guard.Config.Secret, or list the other one in OtherSecrets unless it has "+
				"leaked", m.Name))
		}
	}

	w.warnAfter(&w.secretsDiffer, 0, ReasonSecretsDiffer, reasons, now)
	w.warnAfter(&w.lifetimesDiffer, usualRollout, ReasonLifetimesDiffer, reasons, now)
	return reasons
}

// warnAfter logs the reason of this kind once it has lasted for delay, and then every hour.
func (w *mismatchWatch) warnAfter(
	e *store.Episode, delay time.Duration, kind ReasonKind, all []Reason, now time.Duration,
) {
	i := slices.IndexFunc(all, func(r Reason) bool { return r.Kind == kind })
	hasLasted := e.Lasted(now, i >= 0) > delay
	if hasLasted && e.IsDue(now, time.Hour) {
		w.log.Warn(all[i].Text)
	}
}
