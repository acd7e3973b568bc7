package gossip

import (
	"slices"
	"time"

	"rescind/gossip/internal/wire"
)

// cloneReportedFor is how long Member.Copied stays set after a peer has reported a clone of itself.
const cloneReportedFor = 15 * time.Minute

// cloneDetector notices that another process has used this node's data directory, and therefore its key and origin.
// Two processes with one origin would give different records the same sequence numbers, so one of them must stop.
//
// The only accepted evidence is a message that is signed with this node's key and that this process cannot have sent.
// No peer can forge such a message, and a delayed or replayed message of this process never qualifies. The first such
// message marks the node as superseded. If a fresh message from further on follows, the other process is a running
// clone, and this node announces that once. Otherwise the data directory was restored from an old copy.
type cloneDetector struct {
	// self and epoch identify this process.
	self  Origin
	epoch uint64

	// superseded is set by the first message from another process, at supersededAt. It is never cleared.
	superseded   bool
	supersededAt time.Duration

	// highest is the highest (epoch, heartbeat number) seen from another process that signs with this node's key.
	// It is zero until superseded is set, and it never decreases.
	highest Position

	// running is set once the other process is known to be running. It implies superseded.
	running bool

	// reports counts the clone announcements received, from peers and from earlier epochs of this origin.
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

// ownProgress is how far this process has come in its epoch.
type ownProgress struct {
	heartbeats uint64 // the number of its last heartbeat
	head       uint64 // the sequence number of its last record
}

// stepOwn processes a message that carries this node's origin. fresh is the replayGuard's verdict on the message.
// If the message is the first proof of a running clone, stepOwn returns the epoch to announce. Otherwise it returns 0.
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

// stepPeer processes a fresh, signed message from p, and records it if it announces a clone of p.
func (d *cloneDetector) stepPeer(now time.Duration, p *peer, m Message) {
	if announcesClone(m) {
		d.reports++
		p.clone.at = now
	}
}

// verdict reports whether the other process is running, and whether the answer is final.
func (d *cloneDetector) verdict(now time.Duration) (running, final bool) {
	return d.running, d.running || now-d.supersededAt >= aliveWithin
}

// announcesClone reports whether m is the last heartbeat of a process that has detected a running clone of itself.
// Such a heartbeat states that the sender's own stream is in a later epoch than the heartbeat. It is signed, so only
// the holder of the key can make that statement.
func announcesClone(m Message) bool {
	b, ok := m.Body.(*Heartbeat)
	return ok && slices.ContainsFunc(b.Views, func(v VectorEntry) bool {
		return v.Origin == m.From && v.At.Epoch > m.Epoch
	})
}

// Superseded reports whether another process has used this node's data directory in a later epoch, or is ahead of
// this process in the same epoch. Either that process runs from a copy of the directory, or the directory was
// restored from an old copy on a machine whose clock is behind. The caller must stop using this epoch.
func (c *Core) Superseded() bool { return c.clones.superseded }

// Copied reports, for a superseded node, whether the other process is still running. If it is not, this node's data
// directory is an old copy. known is false until the answer is certain, which takes at most 1.25 s.
func (c *Core) Copied(now time.Duration) (copied, known bool) { return c.clones.verdict(now) }

// Reached returns the epoch that superseded this node, or 0 if the node is not superseded. The next epoch of the
// data directory must be higher.
func (c *Core) Reached() uint64 { return c.clones.highest.Epoch }

// Copies returns how often a node has announced that another process runs from a copy of its data directory.
func (c *Core) Copies() uint64 { return c.clones.reports }
