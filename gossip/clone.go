package gossip

import (
	"slices"
	"time"

	"rescind/gossip/internal/wire"
)

// cloneReportedFor is how long Member.Copied stays set after a peer has announced a clone: another process that runs
// from a copy of the peer's data directory.
const cloneReportedFor = 15 * time.Minute

// cloneDetector notices that another process has used this node's data directory, and therefore its key and origin.
// Two processes with one origin would give different records the same sequence numbers, so one of them must stop.
//
// The only accepted evidence is a message that is signed with this node's key and that this process cannot have sent.
// No peer can forge such a message, and a delayed or replayed message of this process never qualifies. The first such
// message marks the node as superseded: it must stop using its current epoch. If a recent message with a higher epoch
// or heartbeat number follows, the other process is still running (a clone), and this node announces that to the
// cluster once. If none follows, this node's data directory was restored from an old copy.
type cloneDetector struct {
	// self and epoch identify this process.
	self  Origin
	epoch uint64

	// superseded is set when the first message arrives that another process has signed with this node's key. It is
	// never cleared. supersededAt is when that message arrived.
	superseded   bool
	supersededAt time.Duration

	// highest is the highest (epoch, heartbeat number) seen from another process that signs with this node's key.
	// It is zero until superseded is set, and it never decreases.
	highest Position

	// running is set once the other process that uses this node's key is known to be still running. It implies
	// superseded.
	running bool

	// reports counts the announcements that this node has received about a data directory that two processes use at
	// once. An announcement comes from a peer or from an earlier process run of this node.
	reports uint64
}

// cloneReport is the cloneDetector's state for one peer.
type cloneReport struct {
	at time.Duration // when the peer last announced a clone of itself, or 0 if it never has
}

// isRecent reports whether the peer has announced a clone within cloneReportedFor.
func (r cloneReport) isRecent(now time.Duration) bool {
	return r.at != 0 && now-r.at < cloneReportedFor
}

// ownProgress holds the latest heartbeat number and sequence number that this process run has used.
type ownProgress struct {
	heartbeats uint64 // the number of this process's last heartbeat
	head       uint64 // the sequence number of this process's last record
}

// stepOwn processes a received message that names this node as its sender. fresh is true if the message's timestamp is
// recent. The result is 0, unless the message is the first proof that a clone (another process with this node's key) is
// running. The result is then an epoch above this node's own. The caller announces the clone by listing that epoch in a
// heartbeat; see announcesClone.
func (d *cloneDetector) stepOwn(now time.Duration, m Message, fresh bool, own ownProgress) (announce uint64) {
	if fresh && m.Epoch < d.epoch && announcesClone(m) {
		d.reports++
	}
	if !d.isFromClone(m, own) {
		return 0
	}
	at := Position{Epoch: m.Epoch}
	if b, ok := m.Body.(*Heartbeat); ok {
		at.Seq = b.N
	}
	if !d.superseded {
		d.superseded = true
		d.supersededAt = now
		d.highest = at
		return 0
	}
	if fresh && !d.running && d.highest.Before(at) {
		d.running = true
		announce = max(at.Epoch, d.epoch+1)
	}
	d.highest = later(d.highest, at)
	return announce
}

// isFromClone reports whether m is signed with this node's key although this process cannot have sent it: m belongs
// to a later epoch, or is ahead of this process in the same epoch. An unsigned message proves nothing.
func (d *cloneDetector) isFromClone(m Message, own ownProgress) bool {
	if !wire.IsSigned(m.Body) {
		return false
	}
	if m.Epoch != d.epoch {
		return m.Epoch > d.epoch
	}
	b, ok := m.Body.(*Heartbeat)
	return ok && (b.N > own.heartbeats || b.Head > own.head)
}

// stepPeer processes a recent, signed message from p. If the message announces that another process runs from a copy of
// p's data directory, stepPeer records the announcement.
func (d *cloneDetector) stepPeer(now time.Duration, p *peer, m Message) {
	if announcesClone(m) {
		d.reports++
		p.clone.at = now
	}
}

// verdict reports whether another process that uses this node's key is still running, and whether that answer is final.
func (d *cloneDetector) verdict(now time.Duration) (running, final bool) {
	return d.running, d.running || now-d.supersededAt >= aliveWithin
}

// announcesClone reports whether m's sender announces that another process runs from a copy of its data directory. The
// sender does so in its last heartbeat, with a special marker: the version vector lists the sender with a higher epoch
// than the message header does. The heartbeat is signed, so only the holder of the sender's key can set the marker.
func announcesClone(m Message) bool {
	b, ok := m.Body.(*Heartbeat)
	return ok && slices.ContainsFunc(b.Vector, func(v VectorEntry) bool {
		return v.Origin == m.From && v.At.Epoch > m.Epoch
	})
}

// Clones is the part of a Core that notices another process with this node's data directory.
type Clones struct{ core *Core }

// Clones returns the part of c that notices clones.
func (c *Core) Clones() Clones { return Clones{core: c} }

// Superseded reports whether another process has sent messages under this node's identity, either in a later epoch
// (process run) or further along in the current one. There are two possible causes. The other process may be running
// from a copy of this node's data directory. Or this node's directory was restored from an old copy, on a machine whose
// clock is behind, so that the node chose too low an epoch. In both cases the caller must stop using this epoch.
func (d Clones) Superseded() bool { return d.core.clones.superseded }

// Copied reports whether the other process that used this node's data directory is still running. Call Copied only
// after [Clones.Superseded] has returned true. If the other process is not running, this node's directory is an old
// copy. The second result is false until the answer is certain, which takes at most 1.25 s.
func (d Clones) Copied(now time.Duration) (copied, known bool) { return d.core.clones.verdict(now) }

// Reached returns the highest epoch in which another process is known to have used this node's data directory, or 0 if
// none has. The node must restart with a higher epoch.
func (d Clones) Reached() uint64 { return d.core.clones.highest.Epoch }
