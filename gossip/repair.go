package gossip

import (
	"cmp"
	"slices"
	"time"

	"rescind/gossip/internal/wire"
)

const (
	// repairAfter is how long this node waits before it requests records that are missing from a stream. In that time,
	// another transport may still deliver them.
	repairAfter = 20 * time.Millisecond

	// The time-out of a request doubles from retryFirst up to retryMost.
	retryFirst = 100 * time.Millisecond
	retryMost  = 2 * time.Second

	// slowAttempts is how many repair requests may go unanswered before this node asks for fewer records at a time.
	// These attempts take 1.5 s. Until then the reply may just be slow, and smaller requests would only make a distant
	// node fall further behind.
	slowAttempts = 4
)

// repairer closes gaps in the peers' streams, and answers the peers' requests from the repair logs. It keeps asking for
// a missing record as long as a reachable peer claims to hold it: first the origin, then each of the other holders in
// turn, with exponential backoff. A repair log keeps only recent records. If the holder has already dropped the record,
// the repairer marks the stream as lost, and the snapshotTransfer fetches a snapshot instead.
//
// A peer other than the origin could lie about sequence numbers. Its reply therefore advances a watermark only if this
// node asked that peer for the records, and only up to the known length of the stream.
type repairer struct {
	peers    *peerTable
	out      *outbox
	commits  *commitQueue
	replay   *replayGuard
	snapshot *snapshotTransfer

	// self and own are this node's origin and stream.
	self Origin
	own  *stream

	// logLimit bounds the records in all repair logs together.
	logLimit int
}

// peerRepair is the repairer's state for one peer. It is reset when the peer starts a new epoch.
type peerRepair struct {
	// gap is the progress in repairing the peer's stream.
	gap gapRepair

	// lastRequest is the peer's last request to this node, received at lastRequestAt. The time is 0 if there was none.
	lastRequest   RangeRequest
	lastRequestAt time.Duration
}

// gapRepair tracks the requests for the first gap in a stream. It is zero while the stream has no gap.
type gapRepair struct {
	from     uint64        // the first missing sequence number
	due      time.Duration // when to send the next request
	attempts int

	// asked maps each peer that was asked for the missing records to the number of records requested. Any of these
	// peers may still answer.
	asked map[Origin]int

	// awaited is the peer that was last asked for the missing records. It is 0 if no peer was asked, or if that peer
	// has replied that it no longer has them.
	awaited Origin
}

// tick trims the repair logs and sends the requests that are due.
func (r *repairer) tick(now time.Duration) {
	r.trimLogs()
	for _, p := range r.peers.all() {
		p.current.stream.recheckLost()
		from, to, missing := r.missing(p)
		g := &p.current.repair.gap
		if !missing {
			*g = gapRepair{}
			continue
		}
		if from != g.from {
			*g = gapRepair{from: from, due: cmp.Or(g.due, now+repairAfter)}
		}
		if now >= g.due && !r.commits.isFull() {
			r.request(now, p, from, to)
		}
	}
}

// hasGaps reports whether any stream has records that are announced but missing.
func (r *repairer) hasGaps() bool {
	return slices.ContainsFunc(r.peers.all(), func(p *peer) bool {
		return p.current.stream.behind() > 0 || p.current.stream.isLost()
	})
}

// cancel abandons the repair of p's stream.
func (r *repairer) cancel(p *peer) { p.current.repair.gap = gapRepair{} }

// request asks for the records from..to of p's stream, and schedules the retry. Each attempt goes to the next peer that
// holds the records.
func (r *repairer) request(now time.Duration, p *peer, from, to uint64) {
	g := &p.current.repair.gap
	if last := r.peers.get(g.awaited); last != nil && g.attempts >= slowAttempts {
		last.batchSize.timedOut(g.asked[g.awaited])
	}
	g.awaited = r.holder(now, p, from, g.attempts)
	if holder := r.peers.get(g.awaited); holder != nil {
		n := holder.batchSize.forRequest(int(min(to-from+1, wire.MaxRecords)))
		if g.attempts > 0 {
			// The network path may drop large replies, so a retry asks only for the first gap.
			n = int(min(uint64(n), p.current.stream.unseen(from)))
		}
		if g.asked == nil {
			g.asked = map[Origin]int{}
		}
		g.asked[g.awaited] = n
		r.out.sendTo(holder.origin, &RangeRequest{
			Origin: p.origin, Epoch: p.epoch(), From: from, To: from + uint64(n) - 1,
		})
	}
	g.due = now + min(retryFirst<<min(g.attempts, 10), retryMost)
	g.attempts++
}

// missing returns the range of sequence numbers to request from p's stream. ok is false if there is nothing to request.
//
// If the stream is marked as lost, its first gap is too old for the repair logs, and only a snapshot can fill it.
// missing then returns only the records that are newer than the snapshot being downloaded. Those cannot wait until the
// download ends: by then the repair logs might have dropped them too, and this node would need another snapshot.
func (r *repairer) missing(p *peer) (from, to uint64, ok bool) {
	s := &p.current.stream
	if !s.isLost() {
		return s.gap(s.at().Seq)
	}
	covered := r.snapshot.expected(p.origin)
	if !r.snapshot.isActive() || covered.Epoch != p.epoch() {
		return 0, 0, false
	}
	return s.gap(covered.Seq)
}

// holder returns the peer to ask for the record with the sequence number seq in p's stream. Successive attempts rotate
// through the reachable peers that are known to hold the record. holder returns 0 if there is no such peer.
func (r *repairer) holder(now time.Duration, p *peer, seq uint64, attempt int) Origin {
	var holders []Origin
	if p.alive(now) {
		holders = append(holders, p.origin)
	}
	for _, q := range r.peers.all() {
		at := q.current.vector.entry(p.origin).At
		holds := at.Epoch == p.epoch() && at.Seq >= seq
		if holds && q != p && q.alive(now) {
			holders = append(holders, q.origin)
		}
	}
	if len(holders) == 0 {
		return 0
	}
	return holders[attempt%len(holders)]
}

// stepRequest answers p's request from a repair log. isEnded is true if the requested stream belongs to a departed
// member, whose log has been discarded.
func (r *repairer) stepRequest(now time.Duration, p *peer, req *RangeRequest, isEnded bool) {
	state := &p.current.repair
	repeatsLastRequest := state.lastRequestAt != 0 && state.lastRequest == *req
	if repeatsLastRequest && now-state.lastRequestAt < retryFirst/2 {
		return // This is a duplicate from another transport.
	}
	state.lastRequest, state.lastRequestAt = *req, now
	s := r.own
	if req.Origin != r.self {
		other := r.peers.get(req.Origin)
		if other == nil {
			if isEnded {
				gone := &RangeReply{Origin: req.Origin, Epoch: req.Epoch, From: req.From, Gone: true}
				r.replay.reply(p.origin, gone, 0)
			}
			return
		}
		s = &other.current.stream.stream
	}
	if at := s.at(); at.Epoch != req.Epoch || req.From > at.Seq {
		return
	}
	maxRecords := uint64(p.batchSize.forReply(wire.MaxRecords))
	records, ok := s.slice(req.From, min(req.To, req.From+maxRecords-1))
	r.replay.reply(p.origin, &RangeReply{
		Origin: req.Origin, Epoch: req.Epoch, From: req.From, Gone: !ok, Records: records,
	}, len(records))
}

// stepReply examines sender's reply to a repair request. If the reply carries usable records, stepReply returns p, the
// peer that originally wrote them, and whether their sequence numbers can be trusted. The Core then stores the records
// and calls replyApplied. Otherwise p is nil.
func (r *repairer) stepReply(now time.Duration, sender *peer, reply *RangeReply) (p *peer, trusted bool) {
	p = r.peers.get(reply.Origin)
	if p == nil || p.epoch() != reply.Epoch {
		return nil, false // The origin has restarted or been forgotten since the request.
	}
	trusted = sender == p || trustsThirdParty(now, p, sender, reply)
	if !reply.Gone {
		return p, trusted
	}
	// The sender's repair log has dropped the records. Fall back to a snapshot, unless the origin may still have them.
	g := &p.current.repair.gap
	originMayAnswer := sender != p && p.isDirectlyReachable(now) && g.attempts < slowAttempts
	isFirstMissing := reply.From == p.current.stream.at().Seq+1
	if trusted && isFirstMissing && !originMayAnswer {
		p.current.stream.markLost()
	}
	if sender.origin == g.awaited {
		g.awaited = 0 // The peer did answer, so the next retry must not treat the request as timed out.
	}
	return nil, false
}

// replyApplied makes the next request due at once if sender's reply has filled the start of the gap in p's stream.
func (r *repairer) replyApplied(now time.Duration, p, sender *peer) {
	g := &p.current.repair.gap
	if asked := g.asked[sender.origin]; asked > 0 && p.current.stream.seen(g.from) > 0 {
		g.due = now
		sender.batchSize.answered(asked)
	}
}

// trustsThirdParty reports whether this node can trust the sequence numbers in a reply that carries p's records but
// comes from another peer, sender. It returns true only if this node has asked that sender, and the records lie within
// the known length of p's stream. While p is directly reachable, only p's own heartbeats and batches determine that
// length.
func trustsThirdParty(now time.Duration, p, sender *peer, reply *RangeReply) bool {
	length := p.current.stream.end().Seq
	if p.isDirectlyReachable(now) {
		length = p.current.stream.statedLength()
	}
	inStream := reply.From <= length+1 && uint64(len(reply.Records)) <= length+1-reply.From
	return inStream && p.current.repair.gap.asked[sender.origin] > 0
}

// trimLogs shortens the longest repair logs until all logs together fit logLimit.
func (r *repairer) trimLogs() {
	total := r.own.log.n
	for _, p := range r.peers.all() {
		total += p.current.stream.log.n
	}
	for total > r.logLimit {
		longest := &r.own.log
		for _, p := range r.peers.all() {
			if p.current.stream.log.n > longest.n {
				longest = &p.current.stream.log
			}
		}
		dropped := min(longest.n, logChunk)
		longest.trim(longest.n - dropped)
		total -= dropped
	}
}
