package gossip

import "time"

// echoState records which of this node's heartbeats a peer has echoed in the peer's current epoch. A peer echoes a
// heartbeat by repeating its number in a heartbeat of its own.
//
// An echo becomes a staleness bound in two steps. First, the method record queues the echo, together with the length
// that the peer's stream had when the peer sent it. Second, peer.proveEchoes advances the bound once this node holds
// the stream up to that length. Core.Staleness explains why that is sound.
type echoState struct {
	echoes   bool          // the peer has echoed a heartbeat that this node sent since it started
	echoedAt time.Duration // when this node sent the heartbeat that was echoed last
	countsUs bool          // the peer counts this node as a member when it computes its staleness

	// headAtFirstEcho is the greatest stream length that the peer had announced up to and including its first echo. The
	// first echo is the first heartbeat that the peer provably sent after this node started. So this length includes
	// every record that the peer had written in its current epoch when this node started.
	headAtFirstEcho uint64

	// pending holds the echoes that cannot advance the staleness bound yet. Each echo came with the length of the
	// peer's stream, and waits until this node holds all records up to that length. The oldest echo comes first, and
	// there are at most maxPending.
	pending []echo
}

// echo is a pending proof of a staleness bound. The proof is complete once this node holds the peer's stream up to the
// sequence number echo.head. This node then holds every record that the peer had acknowledged by the time echo.sent,
// which is when this node sent the echoed heartbeat.
type echo struct {
	head uint64
	sent time.Duration
}

// stalenessBound states that this node holds every record that a peer had acknowledged by the time asOf.
type stalenessBound struct {
	asOf   time.Duration // never decreases
	proven bool          // false until asOf has been set for the first time
}

func (b *stalenessBound) advance(asOf time.Duration) { b.asOf, b.proven = max(b.asOf, asOf), true }

// observeHead records the stream length in a heartbeat of the peer. Call it before record, which processes the echo in
// the same heartbeat.
func (s *echoState) observeHead(head uint64) {
	if !s.echoes {
		s.headAtFirstEcho = max(s.headAtFirstEcho, head)
	}
}

// record queues an echo. countsUs is true if the peer says that its staleness bound covers this node.
//
// If the queue is full, e replaces the newest echo. The oldest echoes are kept, because otherwise the staleness bound
// would never advance while a stream grows faster than it is repaired.
func (s *echoState) record(e echo, countsUs bool) {
	s.echoes, s.countsUs = true, countsUs
	s.echoedAt = e.sent
	s.pending = append(s.pending[:min(len(s.pending), maxPending-1)], e)
}

// takeProven removes the pending echoes for which this node holds the peer's stream up to echo.head. It returns the
// latest echo.sent among them. ok is false if there is no such echo.
func (s *echoState) takeProven(stream *peerStream) (asOf time.Duration, ok bool) {
	kept := s.pending[:0]
	for _, e := range s.pending {
		if stream.holdsUpTo(e.head) {
			asOf, ok = max(asOf, e.sent), true
		} else {
			kept = append(kept, e)
		}
	}
	s.pending = kept
	return asOf, ok
}

func (s *echoState) hasEchoed() bool { return s.echoes }

// hasEchoedAfter reports whether the peer's latest echo is of a heartbeat that this node sent after the time t.
func (s *echoState) hasEchoedAfter(t time.Duration) bool { return s.echoedAt > t }

// coversUs reports whether the peer has reported that it counts this node as a member when it computes its staleness.
func (s *echoState) coversUs() bool { return s.countsUs }

// initialHead returns the stream length that the peer had announced by the time of its first echo.
func (s *echoState) initialHead() uint64 { return s.headAtFirstEcho }

// proveEchoes advances p's staleness bound. Each pending echo carries the length that p's stream had when p sent the
// echo. The echo advances the bound once this node holds p's stream up to that length.
func (p *peer) proveEchoes() {
	if asOf, ok := p.current.echo.takeProven(&p.current.stream); ok {
		p.bound.advance(asOf)
	}
}

// progress updates the staleness bounds, the membership and the readiness from the current watermarks.
func (c *Core) progress(now time.Duration) {
	for _, p := range c.peers.all() {
		p.proveEchoes()
	}
	c.membership.advance(now)
	if c.readiness.hasCaughtUp() || c.membership.isCaughtUp(now) {
		c.readiness.markCaughtUp()
		c.commits.markComplete()
	}
}

// progressOf is a cheaper form of the method progress. It is called after a message from peer p, and p may be nil.
// Unless the membership needs a full update, progressOf updates only p's staleness bound. The bounds of the other peers
// are updated at the next Tick. This keeps the cost of a message independent of the cluster's size.
func (c *Core) progressOf(now time.Duration, p *peer) {
	switch {
	case c.membership.needsAdvance():
		c.progress(now)
	case p != nil:
		p.proveEchoes()
	}
}
