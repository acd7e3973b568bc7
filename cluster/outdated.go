package cluster

import (
	"encoding/binary"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"rescind"
	"rescind/gossip"
)

// The first release speaks a protocol that this node does not speak, so an upgrade from it stops all nodes. If an
// operator tries a rolling upgrade anyway, the outdated nodes hold revocations that this node cannot fetch, and this
// node must not be ready. It reads just enough of their heartbeats to know who they are.
//
// Only a heartbeat that the cluster key authenticates, that carries the current time and that has not arrived before
// has an effect. A replayed heartbeat therefore has no effect once it is older than rescind.MaxClockSkew.

const (
	outdatedProtocol  = 3 // the first byte of the first release's messages
	outdatedHeartbeat = 2 // the second byte of its heartbeats

	// outdatedRunsFor is how long an outdated node counts as running after its last heartbeat.
	outdatedRunsFor = 12 * gossip.HeartbeatEvery

	// listenForOutdated is how long a starting node listens after it has met its first peer. Two upgraded nodes catch
	// up with each other in milliseconds, which is less than the time between the heartbeats of an outdated node.
	listenForOutdated = 3 * gossip.HeartbeatEvery

	maxOutdated = 1024 // bounds the names that a node remembers
)

// outdatedNodes tracks the nodes of the first release that this process has received a heartbeat from. It is safe for
// concurrent use, and the zero value is empty.
type outdatedNodes struct {
	mu    sync.Mutex
	heard map[string]time.Duration // when each node's last heartbeat arrived, by name, on the steady clock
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

// remaining forgets the stopped nodes for which settled returns true, and returns the names of all others.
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

// parseOutdatedHeartbeat reads the sender's name and wall clock from a heartbeat of the first release:
//
//	protocol 1 | kind 1 | origin 8 | epoch | number | length 1 | name |
//	head | synced | previous epoch, seq | clock | ...
//
// The numbers without a size are unsigned varints.
func parseOutdatedHeartbeat(b []byte) (name string, clock rescind.Millis, ok bool) {
	if len(b) < 10 || b[0] != outdatedProtocol || b[1] != outdatedHeartbeat {
		return "", 0, false
	}
	_, b, ok = lastUvarint(b[10:], 2)
	if !ok || len(b) == 0 || len(b) <= int(b[0]) {
		return "", 0, false
	}
	end := 1 + int(b[0])
	millis, _, ok := lastUvarint(b[end:], 5)
	return string(b[1:end]), rescind.Millis(millis), ok
}

// lastUvarint reads count varints, and returns the last one and the bytes after it.
func lastUvarint(b []byte, count int) (last uint64, rest []byte, ok bool) {
	for range count {
		var size int
		if last, size = binary.Uvarint(b); size <= 0 {
			return 0, nil, false
		}
		b = b[size:]
	}
	return last, b, true
}

// noteOtherVersion handles an authentic message in a protocol version that this node does not speak.
func (n *Node) noteOtherVersion(path int, sealed, plain []byte) {
	if len(plain) == 0 || plain[0] != outdatedProtocol {
		n.lastOther.Store(int64(steady()))
		return
	}
	name, clock, ok := parseOutdatedHeartbeat(plain)
	current := ok && n.cfg.Now().Sub(clock.Time()).Abs() <= rescind.MaxClockSkew
	if current && n.guard.Admit(path, sealed, true) == nil {
		n.outdated.note(name, steady())
	}
}

// awaitOutdated returns why nodes of the first release keep this node from being ready, or nil.
//
// A stopped node is probably being upgraded, and its revocations are still missing here. A node that has never been
// ready therefore waits until it has caught up with a member of that name, or until Config.ForgetAfter has passed.
func (l *loop) awaitOutdated(v *view) []Reason {
	n := l.node
	names := n.outdated.remaining(v.at, func(name string, stoppedFor time.Duration) bool {
		if l.wasReady || n.shared != nil || name == n.cfg.Name {
			return true // with a shared log, the stopped node's revocations are in the log
		}
		caughtUp := func(m gossip.Member) bool { return m.Name == name && m.Known }
		return slices.ContainsFunc(v.members, caughtUp) || stoppedFor > n.policy.Load().ForgetAfter
	})
	if len(names) == 0 {
		return nil
	}
	return []Reason{because(ReasonOtherVersion, "waiting for %.200q to be upgraded: this node cannot fetch "+
		"revocations from protocol version %d. Stop all nodes of that version, and start them with this version and "+
		"their data directories. If one is gone for good or has a new name, restart this node",
		strings.Join(names, ", "), outdatedProtocol)}
}

// listensForOutdated reports whether this node has met its first peer too recently to know that no outdated node is
// running. A node that holds revocations, none of them from the first release, is not part of such an upgrade.
func (l *loop) listensForOutdated(v *view) bool {
	if l.wasReady || !v.met {
		return false
	}
	if l.metAt == 0 {
		l.metAt = v.at
	}
	mayBeUpgrade := l.node.set.Len() == 0 || l.node.set.LegacyUntil() != 0
	return mayBeUpgrade && v.at-l.metAt < min(listenForOutdated, l.node.cfg.JoinTimeout)
}
