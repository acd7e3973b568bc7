package gossip

import (
	"slices"
	"time"

	"rescind"
)

const (
	// gather is how long records from peers usually wait before they are committed. Several records then share one
	// fsync, and the disk does not compete for the processor with messages that are still arriving. The wait puts no
	// record at risk: it only delays the acknowledgement.
	gather = time.Millisecond

	// After a commit with records from several peers, the next one starts no sooner than spacingPerPeer times the number
	// of peers, up to maxSpacing. Every member syncs and acknowledges every record, so a large cluster needs larger
	// batches. With up to five members, that spacing does not exceed gather.
	spacingPerPeer = gather / 4
	maxSpacing     = 10 * time.Millisecond

	// metadataDelay is the longest that changed metadata, such as a watermark, waits to share a commit with records. After
	// that time, the metadata is committed alone.
	metadataDelay = time.Second

	// maxUncommitted is how many records may wait for the disk. Beyond it, proposals pause, and received records are
	// applied but not counted as received, so that repair fetches them again.
	maxUncommitted = 1 << 17

	// A node that downloads a large snapshot delays each commit until it has transferCommit records or transferGather has
	// passed. Writing one sorted table costs the disk far less than many small writes. The download pauses while
	// transferCommit records are waiting for the disk.
	transferCommit = maxUncommitted / 2
	transferGather = 100 * time.Millisecond
)

// commitQueue holds what waits for the disk and decides when the next commit starts. It guarantees that at most one
// commit is in flight, that every queued record is part of exactly one commit, and that nothing is reported as
// durable before that commit has finished. It delays records from peers briefly so that they share an fsync. It never
// delays this node's own records, because a client is waiting for them.
type commitQueue struct {
	// records and forgotten go into the next commit. forgotten lists the origins whose stored state is deleted.
	records   []rescind.Record
	forgotten []Origin

	// spare is the empty buffer of the last finished commit. It is kept only during a snapshot transfer, where a new
	// buffer would cost a page fault for every 128 records.
	spare []rescind.Record

	// inFlight is the commit that the caller is writing, or nil. startedAt is when the latest commit started.
	inFlight  *Commit
	startedAt time.Duration

	// spacing is the minimum time between startedAt and the next commit, unless that commit has this node's own records.
	spacing time.Duration

	// peersWait is true if revocations at other members usually wait for this node's commit. Only spacing then delays
	// the records from peers, so an idle node commits at once.
	peersWait bool

	// noDisk is true if commits cost nothing, so that none is ever delayed.
	noDisk bool

	// gatherUntil is the time until which the next commit is delayed to collect more records. It is 0 if no commit is
	// being delayed.
	gatherUntil time.Duration

	// ownStarted is the sequence number of this node's last own record whose commit has started. ownDurable is that of the
	// last one whose commit has finished. Invariant: ownDurable <= ownStarted, and they are equal while inFlight is nil.
	ownStarted, ownDurable uint64

	// complete is true if this data directory has ever caught up with its cluster (see Config.Complete). completeStored is
	// true once that fact is on disk. Invariant: completeStored implies complete, and neither is ever cleared.
	complete, completeStored bool
}

func newCommitQueue(complete bool) *commitQueue {
	return &commitQueue{complete: complete, completeStored: complete}
}

// expectWaitingPeers tells the queue that revocations at other members usually wait for this node's commits.
func (q *commitQueue) expectWaitingPeers() { q.peersWait = true }

// expectNoDisk tells the queue that the caller discards commits.
func (q *commitQueue) expectNoDisk() { q.noDisk = true }

// add queues records for the next commit.
func (q *commitQueue) add(records []rescind.Record) { q.records = append(q.records, records...) }

// isFull reports whether maxUncommitted records are waiting.
func (q *commitQueue) isFull() bool { return len(q.records) >= maxUncommitted }

// hasBulkCommit reports whether enough records are waiting to be written as one sorted table.
func (q *commitQueue) hasBulkCommit() bool { return len(q.records) >= transferCommit }

// reserveBulkCommit grows the record buffer in advance, so that it need not be reallocated as a large snapshot arrives.
func (q *commitQueue) reserveBulkCommit() {
	if !q.noDisk && cap(q.records) < transferCommit {
		q.records = append(slices.Grow(q.spare, transferCommit+snapshotPageSize), q.records...)
		q.spare = nil
	}
}

// forget makes the next commit delete the stored state of o.
func (q *commitQueue) forget(o Origin) { q.forgotten = append(q.forgotten, o) }

// isForgetting reports whether the next commit deletes the stored state of o.
func (q *commitQueue) isForgetting(o Origin) bool { return slices.Contains(q.forgotten, o) }

// markComplete records that this node has caught up with its cluster. The next commit stores that fact.
func (q *commitQueue) markComplete() { q.complete = true }

// isComplete reports whether this data directory has ever caught up with its cluster.
func (q *commitQueue) isComplete() bool { return q.complete }

// durable returns the sequence number of this node's last committed record.
func (q *commitQueue) durable() uint64 { return q.ownDurable }

// isBusy reports whether a commit is in flight.
func (q *commitQueue) isBusy() bool { return q.inFlight != nil }

// due returns when a delayed commit starts, or 0 if no commit is being delayed.
func (q *commitQueue) due() time.Duration { return q.gatherUntil }

// hasWork reports whether there is a reason to commit now. Waiting records are always a reason. Metadata alone is
// committed at most once per metadataDelay, or immediately if an acknowledgement is waiting for it (isAwaited).
// hasMetadata is true if the Core has unsaved metadata.
func (q *commitQueue) hasWork(now time.Duration, hasMetadata, isAwaited bool) bool {
	if len(q.records) > 0 {
		return true
	}
	changed := hasMetadata || len(q.forgotten) > 0 || q.complete != q.completeStored
	return changed && (isAwaited || now >= q.startedAt+metadataDelay)
}

// delay reports whether the next commit should wait for more records, and starts or ends that wait. ownSeq is the last
// sequence number of this node's stream. isJoining is true if the node is downloading a snapshot to catch up.
func (q *commitQueue) delay(now time.Duration, ownSeq uint64, isJoining bool) bool {
	hasOwnRecords := ownSeq > q.ownStarted
	if q.noDisk || len(q.records) == 0 || hasOwnRecords || q.hasBulkCommit() {
		q.gatherUntil = 0
		return false
	}
	if q.gatherUntil == 0 {
		switch {
		case isJoining && len(q.records) >= largePage:
			q.gatherUntil = now + transferGather
		case q.peersWait:
			q.gatherUntil = q.startedAt + q.spacing
		default:
			q.gatherUntil = max(now+gather, q.startedAt+q.spacing)
		}
	}
	if now >= q.gatherUntil {
		q.gatherUntil = 0
	}
	return q.gatherUntil != 0
}

// start moves everything that is queued into commit, which is then in flight. The queue must not be busy.
func (q *commitQueue) start(now time.Duration, commit *Commit) {
	commit.Records = q.records
	commit.Forget = q.forgotten
	commit.Complete = q.complete && !q.completeStored
	q.records, q.forgotten = nil, nil
	q.inFlight = commit
	q.startedAt, q.spacing = now, gather
	q.ownStarted = commit.Own
}

// noteWriters sets the minimum time between the commit in flight and the next one. writers is the number of peers whose
// watermarks the commit in flight advances, and peers is the number of all peers.
func (q *commitQueue) noteWriters(writers, peers int) {
	if writers > 1 {
		q.spacing = min(max(gather, time.Duration(peers)*spacingPerPeer), maxSpacing)
	}
}

// finish marks the commit in flight as durable and returns it, or returns nil if there is none. If keepBuffer is
// set, reserveBulkCommit may reuse the memory of the commit's records.
func (q *commitQueue) finish(keepBuffer bool) *Commit {
	done := q.inFlight
	if done == nil {
		return nil
	}
	q.inFlight, q.spare = nil, nil
	if keepBuffer {
		q.spare = done.Records[:0]
	}
	q.ownDurable = done.Own
	q.completeStored = q.completeStored || done.Complete
	return done
}
