package cluster

import (
	"log/slog"

	"rescind/filter"
	"rescind/internal/protocol/keys"
)

// This file handles legacy records: revocations that release 0.1 wrote. That release computed a token's
// lookup key (digest) differently. All members store and replicate legacy records, but a member can enforce them only
// if its release also computes the old digest.

// legacyKeyCheck returns the fingerprint of the cluster key as release 0.1 computed it. That release stored
// the fingerprint with its data, to detect a wrong key.
func (c Config) legacyKeyCheck() [16]byte { return keys.Check(keys.OfLegacyDigests(c.Key, c.Cluster)) }

// legacyReport remembers whether the node has logged that it holds records from release 0.1.
type legacyReport struct{ held bool }

// update logs when such records appear, and when all have expired.
func (r *legacyReport) update(set *filter.Set, log *slog.Logger) {
	until := set.LegacyUntil()
	switch held := until != 0; {
	case held && !r.held:
		log.Info("holding revocations of release 0.1: tokens are looked up under two digests, "+
			"and feed readers that know only one are refused", "until", until.Time())
	case !held && r.held:
		log.Info("all revocations of release 0.1 have expired")
	}
	r.held = until != 0
}
