package gossip

// ownClaims holds what a peer has stated in its own signed messages during its current epoch. Reports from other nodes
// never change it.
type ownClaims struct {
	epochConfirmed bool // since this node started, it has received a message that the peer signed in this epoch

	// heartbeat is the heartbeat with the highest number so far, or nil before the first. The whole message is kept, so
	// that it can be relayed. number and synced are copies of its fields N and Synced.
	heartbeat *Message
	number    uint64
	synced    bool
}

// confirmEpoch records that a signed message of the current epoch has arrived.
func (c *ownClaims) confirmEpoch() { c.epochConfirmed = true }

// isNewer reports whether b has a higher number than every heartbeat so far. Otherwise b is late or replayed.
func (c *ownClaims) isNewer(b *Heartbeat) bool { return b.N > c.number }

// recordHeartbeat makes m the latest heartbeat. b is the body of m, and must have passed isNewer.
func (c *ownClaims) recordHeartbeat(m *Message, b *Heartbeat) {
	c.heartbeat, c.number, c.synced = m, b.N, b.Synced
}

func (c *ownClaims) confirmsEpoch() bool { return c.epochConfirmed }

func (c *ownClaims) hasHeartbeat() bool { return c.number > 0 }

func (c *ownClaims) isSynced() bool { return c.synced }

// heartbeatNumber returns the number of the latest heartbeat, or 0 before the first.
func (c *ownClaims) heartbeatNumber() uint64 { return c.number }

// signedHeartbeat returns the message that carried the latest heartbeat, or nil before the first.
func (c *ownClaims) signedHeartbeat() *Message { return c.heartbeat }

// noHeartbeat is the empty placeholder for a peer that has not sent a heartbeat yet. It must not be modified.
var noHeartbeat Heartbeat

// latestHeartbeat returns the latest heartbeat, or an empty one. The caller must not change it.
func (c *ownClaims) latestHeartbeat() *Heartbeat {
	if c.heartbeat == nil {
		return &noHeartbeat
	}
	return c.heartbeat.Body.(*Heartbeat)
}

// departure records whether a peer has left the cluster in its current epoch. A departure that the peer has signed is
// final. A departure that only other nodes have reported is undone if the peer proves to be running.
type departure struct {
	left  bool
	leave *Message // the peer's signed Leave, kept for relaying; nil if this node does not have it
}

// restoredDeparture rebuilds a peer's departure from the peer's tombstone. leave can be set although left is false.
// That happens if the peer announced that it was leaving, but this node had not stored all of the peer's records when
// it created the tombstone.
func restoredDeparture(left bool, leave *Message) departure { return departure{left, leave} }

// record marks the peer as having left. leave is the peer's signed Leave, or nil if another node reported the
// departure.
func (d *departure) record(leave *Message) {
	d.left = true
	if leave != nil {
		d.leave = leave
	}
}

// contradict is called when the peer proves to be running. It clears a departure that only other nodes have reported. A
// departure that the peer announced in a signed Leave stays in effect.
func (d *departure) contradict() { d.left = d.left && d.leave != nil }

func (d *departure) hasLeft() bool { return d.left }

// signedLeave returns the peer's Leave message, or nil.
func (d *departure) signedLeave() *Message { return d.leave }
