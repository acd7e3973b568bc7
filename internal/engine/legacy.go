package engine

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"rescind"
	"rescind/filter"
	"rescind/gossip"
	"rescind/internal/keys"
	"rescind/internal/recordfmt"
)

// This file handles legacy records: revocations that release 0.1 wrote. That release computed a token's
// lookup key (digest) differently. All members store and replicate legacy records, but a member can enforce them only
// if its release also computes the old digest.

// legacyKeyCheck returns the fingerprint of the cluster key as release 0.1 computed it. That release stored
// the fingerprint with its data, to detect a wrong key.
func (c Config) legacyKeyCheck() [16]byte { return keys.Check(keys.OfLegacyDigests(c.Key, c.Cluster)) }

// legacyBlindMembers returns the names of the members whose software cannot look up legacy records, which are records
// in the format of release 0.1.
func legacyBlindMembers(members []gossip.Member) (names []string) {
	for _, m := range members {
		if m.Protocol != 0 && !m.ReadsLegacy && !m.Left {
			names = append(names, m.Name)
		}
	}
	slices.Sort(names)
	return names
}

// checkRestorable returns an error if a backup contains records from release 0.1 while some member cannot
// look such records up. That member would keep accepting the revoked tokens.
func checkRestorable(records []rescind.Record, members []gossip.Member) error {
	if !recordfmt.AnyLegacy(records) {
		return nil
	}
	if names := legacyBlindMembers(members); len(names) > 0 {
		return &rescind.InvalidError{Field: "backup", Problem: fmt.Sprintf(
			"holds revocations of release 0.1, which the members %s cannot look up; "+
				"upgrade those members, then restore again", strings.Join(names, ", "))}
	}
	return nil
}

// legacyReport remembers what the node last logged about records from release 0.1, so it logs only changes.
type legacyReport struct {
	held  bool
	blind []string
}

// update logs what has changed since the previous call: whether the set holds records from release 0.1, and
// which members cannot look those records up.
func (r *legacyReport) update(set *filter.Set, members []gossip.Member, log *slog.Logger) {
	until := set.LegacyUntil()
	now := legacyReport{held: until != 0}
	if now.held {
		now.blind = legacyBlindMembers(members)
	}
	switch {
	case now.held && !r.held:
		log.Info("holding revocations of release 0.1: tokens are looked up under two digests, "+
			"and nodes and feed readers that know only one are refused", "until", until.Time())
	case !now.held && r.held:
		log.Info("all revocations of release 0.1 have expired")
	}
	if len(now.blind) > 0 && !slices.Equal(now.blind, r.blind) {
		log.Error("members cannot look up the revocations of release 0.1, so they cannot catch up; "+
			"upgrade them", "members", now.blind)
	}
	*r = now
}

// release 0.1 uses an incompatible protocol, so an upgrade from it requires stopping all nodes. An operator
// may try a rolling upgrade anyway. The nodes that still run release 0.1 (outdated nodes) then hold revocations
// that this node cannot fetch, so this node must not become ready. To detect outdated nodes, this node parses just
// enough of their heartbeats to learn their names.
//
// Such a heartbeat counts only if it is encrypted with the cluster key, carries the current time, and is not a
// duplicate. A replayed heartbeat therefore has no effect once it is older than rescind.MaxClockSkew.

const (
	outdatedProtocol  = 3 // Every message of release 0.1 starts with this byte.
	outdatedHeartbeat = 2 // A heartbeat of release 0.1 has this second byte.

	// outdatedRunsFor is how long a node of release 0.1 is assumed to be running after its last heartbeat.
	outdatedRunsFor = 12 * gossip.HeartbeatEvery

	// listenForOutdated is how long a starting node listens for heartbeats from nodes of release 0.1, after it
	// has met its first peer. Without this wait, the node could catch up with an upgraded peer in milliseconds and
	// become ready before any such heartbeat arrives.
	listenForOutdated = 3 * gossip.HeartbeatEvery

	maxOutdated = 1024 // A node tracks at most this many peers that still run release 0.1.
)

// outdatedNodes tracks the nodes of release 0.1 that this process has received a heartbeat from. It is safe for
// concurrent use, and the zero value is empty.
type outdatedNodes struct {
	mu    sync.Mutex
	heard map[string]time.Duration // When each node's last heartbeat arrived, on the monotonic clock.
}

func (o *outdatedNodes) note(name string, now time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.heard == nil {
		o.heard = map[string]time.Duration{}
	}
	if _, known := o.heard[name]; known || len(o.heard) < maxOutdated {
		o.heard[name] = now
	}
}

// remaining returns the names of the nodes that are still known to run release 0.1. A node that has stopped
// sending heartbeats stays in the result until the callback settled returns true for it, which means that there is no
// more reason to wait for that node.
func (o *outdatedNodes) remaining(
	now time.Duration, settled func(name string, stoppedFor time.Duration) bool,
) []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.heard) == 0 {
		return nil
	}
	maps.DeleteFunc(o.heard, func(name string, at time.Duration) bool {
		return now-at > outdatedRunsFor && settled(name, now-at)
	})
	return slices.Sorted(maps.Keys(o.heard))
}

// parseOutdatedHeartbeat reads the sender's name and wall clock from a heartbeat of release 0.1:
//
//	protocol 1 | kind 1 | origin 8 | epoch | number | length 1 | name |
//	head | synced | previous epoch, seq | clock | ...
//
// The numbers without a size are unsigned varints.
func parseOutdatedHeartbeat(b []byte) (name string, clock rescind.Millis, ok bool) {
	r := recordfmt.NewReader(b)
	r.FailIf(r.Byte() != outdatedProtocol || r.Byte() != outdatedHeartbeat)
	r.Uint64()  // origin
	r.Uvarint() // epoch
	r.Uvarint() // number
	name = string(r.Take(int(r.Byte())))
	for range 4 { // head, synced, previous epoch and seq
		r.Uvarint()
	}
	clock = rescind.Millis(r.Uvarint())
	return name, clock, !r.Failed()
}

// upgradeGate keeps this node unready while other nodes run release 0.1, because this node cannot fetch
// their revocations. Only the event loop uses the upgradeGate.
type upgradeGate struct {
	cfg      Config
	state    *nodeState
	set      *filter.Set
	outdated *outdatedNodes

	metPeerAt time.Duration // The time at which this node met its first peer, or 0.
}

// blockedBy returns a reason if outdated nodes keep this node from being ready, or nil. An outdated node is one that
// runs release 0.1.
//
// An outdated node that has stopped is probably being upgraded, and its revocations may still be missing here. If this
// node has never been ready, its backend decides how long it waits for them.
func (g *upgradeGate) blockedBy(v *view, wasReady bool) []Reason {
	names := g.outdated.remaining(v.at, func(name string, stoppedFor time.Duration) bool {
		return wasReady || name == g.cfg.Name || !g.state.backend.awaitsUpgradeOf(name, stoppedFor, v)
	})
	if len(names) == 0 {
		return nil
	}
	return []Reason{because(ReasonOtherVersion, "waiting for %.200q to be upgraded: this node cannot fetch "+
		"revocations from protocol version %d. Stop all nodes of that version, and start them with this version and "+
		"their data directories. If one is gone for good or has a new name, restart this node",
		strings.Join(names, ", "), outdatedProtocol)}
}

// isListening reports whether this node must delay readiness to listen for heartbeats from nodes of release 0.1.
// The delay starts when the node meets its first peer. There is no delay if the node holds revocations but none from
// release 0.1, because the cluster is then not being upgraded from that release.
func (g *upgradeGate) isListening(v *view) bool {
	if !v.metPeer {
		return false
	}
	g.metPeerAt = cmp.Or(g.metPeerAt, v.at)
	mayBeUpgrade := g.set.Len() == 0 || g.set.LegacyUntil() != 0
	return mayBeUpgrade && v.at-g.metPeerAt < min(listenForOutdated, g.cfg.JoinTimeout)
}
