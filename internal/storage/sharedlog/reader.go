package sharedlog

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/internal/storage/durable"
)

// maxPositions limits the number of origins whose positions the reader keeps. Beyond it, the origin with the oldest
// epoch is evicted. At worst, a joining node then needs a transfer from a peer.
const maxPositions = 512

// reader tracks how far this node has read the stream and what it has learned from the messages.
type reader struct {
	next    uint64        // the sequence number of the first unread message
	taken   atomic.Uint64 // the sequence number of the last fully processed message
	retired retirement

	// isLate reports whether a mark that was sent at the given time has taken longer than purgeDelay to come back.
	isLate func(sentAt time.Duration) bool

	mu         sync.Mutex                  // guards the fields below
	positions  map[uint64]durable.Position // by origin; only if all messages in its last mark were read
	origins    map[uint64]*origin
	seen       map[uint64]uint64 // how many messages the stream must hold in each bucket
	counters   counterLog
	clock      rescind.Millis    // the latest timestamp from a NATS server
	claim      uint64            // the sequence number of the last claim to write back lost records
	claimAt    rescind.Millis    // when the server received that claim
	marks      uint64            // the number of marks that this node has sent
	recovering bool              // true while the node recovers from a loss of messages
	judged     uint64            // own marks up to this number are not checked for lost messages
	sentAt     [64]time.Duration // when this node sent mark n, at index n modulo 64
	asOf       time.Duration     // everything acknowledged before this time has been read
}

// origin holds what the reader has learned about one node that writes to the stream.
type origin struct {
	counts   counts
	markedAt rescind.Millis // when it wrote its last mark; 0: it has written none
	cleared  bool           // its marks have been removed from the stream
	missing  bool           // its last mark counts messages that the reader did not find
}

// reset discards the reader's progress, so that it reads the stream from the beginning. recovering is true if the
// reason is a loss of messages.
func (r *reader) reset(recovering bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.recovering = recovering
	r.next = 1
	r.taken.Store(0)
	r.retired.last.Store(nil)
	r.positions = map[uint64]durable.Position{}
	r.origins = map[uint64]*origin{}
	r.seen = map[uint64]uint64{}
	r.claim, r.claimAt = 0, 0
	r.counters = counterLog{}
}

// ofLocked returns the reader's state for origin id, creating it if necessary. The caller must hold r.mu.
func (r *reader) ofLocked(id uint64) *origin {
	o := r.origins[id]
	if o == nil {
		o = &origin{counts: counts{}}
		r.origins[id] = o
	}
	return o
}

// expiredBuckets returns a function that reports whether a bucket may have been deleted because its records expired. It
// uses the NATS servers' clock, because Drop never deletes ahead of that clock.
func (r *reader) expiredBuckets() func(bucket uint64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.expiredBucketsLocked()
}

func (r *reader) expiredBucketsLocked() func(bucket uint64) bool {
	at := r.clock.Add(serverSkew)
	return func(bucket uint64) bool { return isExpired(bucket, at) }
}

// serverSkew is by how much one server's clock may be ahead of another's.
const serverSkew = time.Minute

// sending allocates the number of this node's next mark and records now as its send time.
func (r *reader) sending(now time.Duration) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.marks++
	r.sentAt[r.marks%uint64(len(r.sentAt))] = now
	return r.marks
}

func (r *reader) stamped(at rescind.Millis) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.clock = max(r.clock, at)
}

func (r *reader) claimed(seq uint64, at rescind.Millis) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.claim, r.claimAt = seq, at
}

// counted counts a message in a bucket's subject. ours is true if a node of this cluster wrote the message. Counting
// for a bucket starts with the first such message. The caller omits messages that have a TTL.
func (r *reader) counted(bucket uint64, ours bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, known := r.seen[bucket]; known || ours {
		r.seen[bucket]++
	}
}

// takeEntry updates the message count and the position of e's origin. Call it after e's records have been applied.
func (r *reader) takeEntry(e entry, bucket, self uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	o := r.ofLocked(e.origin)
	if e.number > 0 {
		o.counts.add(bucket, e.number)
	}
	r.advanceLocked(e, self)
}

// advanceLocked moves the position of e's origin to the one that e states.
func (r *reader) advanceLocked(e entry, self uint64) {
	if known, met := r.positions[e.origin]; met && e.origin != self && !before(e.at, known) {
		r.positions[e.origin] = e.at
	}
}

// takeMark processes the mark m, which the server received at time at. news is true if the result of Held has changed
// enough to notify the caller of Follow. lost is true if m is this node's own mark and counts messages that are missing
// from the stream. An own mark that arrives late proves nothing about counters, so it does not advance asOf.
func (r *reader) takeMark(m mark, at rescind.Millis, self uint64) (news, lost bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	o := r.ofLocked(m.origin)
	if at < o.markedAt {
		return false, false
	}
	o.markedAt = at
	o.missing = !o.counts.cover(m.written, r.expiredBucketsLocked())
	if m.origin == self {
		switch {
		case r.recovering:
			return false, false
		case o.missing && m.number > r.judged:
			return false, true
		}
		n := uint64(len(r.sentAt))
		if m.number > r.marks || m.number+n <= r.marks || r.isLate(r.sentAt[m.number%n]) || !r.isIntactLocked(self) {
			return false, false
		}
		r.asOf = max(r.asOf, r.sentAt[m.number%n])
		return true, false
	}
	known, met := r.positions[m.origin]
	switch {
	case o.missing:
		delete(r.positions, m.origin)
		return met, false
	case !met || !before(m.at, known):
		r.positions[m.origin] = m.at
	}
	r.limitLocked()
	return !met, false
}

// before reports whether a lies before b.
func before(a, b durable.Position) bool {
	return a.Epoch < b.Epoch || a.Epoch == b.Epoch && a.Seq < b.Seq
}

// limitLocked evicts the position with the oldest epoch if there are more than maxPositions.
func (r *reader) limitLocked() {
	if len(r.positions) <= maxPositions {
		return
	}
	eldest, epoch := uint64(0), ^uint64(0)
	for o, at := range r.positions {
		if at.Epoch < epoch {
			eldest, epoch = o, at.Epoch
		}
	}
	delete(r.positions, eldest)
}

// isIntactLocked reports whether the reader has found every message that the marks of other live nodes count. If so, no
// acknowledged message is known to be missing.
func (r *reader) isIntactLocked(self uint64) bool {
	for id, o := range r.origins {
		if id != self && o.missing && r.clock < o.markedAt.Add(alive) {
			return false
		}
	}
	return true
}

// alive is how long a node counts as running after its last mark.
const alive = 10 * time.Second

// Held returns, for each other origin, the position up to which this node has read that origin's records from the log.
// Everything that those origins acknowledged before asOf, a time on Config.Steady, has been read. A listed origin
// writes all its records to the log.
func (l *Log) Held() (positions map[uint64]durable.Position, asOf time.Duration) {
	l.reader.mu.Lock()
	defer l.reader.mu.Unlock()
	return maps.Clone(l.reader.positions), l.reader.asOf
}

// Intact reports whether the stream has every message that this node and the other live nodes report having written.
// While it is false, acknowledged revocations may be missing.
func (l *Log) Intact() bool {
	if _, lost := l.history.state(); lost != nil {
		return false
	}
	l.reader.mu.Lock()
	defer l.reader.mu.Unlock()
	return l.reader.isIntactLocked(l.identity.Origin)
}

// Blank reports whether the reader has found no records in the stream and no marks from other nodes.
func (l *Log) Blank() bool {
	l.reader.mu.Lock()
	defer l.reader.mu.Unlock()
	for id := range l.reader.origins {
		if id != l.identity.Origin {
			return false
		}
	}
	return len(l.reader.seen) == 0 && l.reader.counters.last == 0
}
