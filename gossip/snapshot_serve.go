package gossip

import (
	"time"

	"rescind"
	"rescind/gossip/internal/wire"
)

// peerSnapshot is the snapshotTransfer's state for one peer that downloads from this node.
type peerSnapshot struct {
	// cursor and requestedAt describe the peer's last accepted request. requestedAt is 0 if there has been none in
	// the peer's current epoch.
	cursor      rescind.Digest
	requestedAt time.Duration

	// lastPage is the number of records in the last snapshot page that was sent to the peer.
	lastPage int
}

// peerRestarted forgets the last request of p, which has started a new epoch.
func (s *snapshotTransfer) peerRestarted(p *peer) { p.snapshot.requestedAt = 0 }

// isServing reports whether p is still catching up and is downloading a large snapshot from this node.
func (s *snapshotTransfer) isServing(now time.Duration, p *peer) bool {
	return !p.isSynced() && now-p.snapshot.requestedAt < snapshotRetry && p.snapshot.lastPage >= largePage
}

// stepRequest asks the caller to scan the snapshot page that p requests. ownVector returns this node's version vector.
// stepRequest drops the request if it is a duplicate from another transport, or if too many scans are waiting. p then
// asks again.
func (s *snapshotTransfer) stepRequest(
	now time.Duration, p *peer, r *StateRequest, ownVector func(now time.Duration) []VectorEntry,
) {
	last := &p.snapshot
	duplicate := last.requestedAt != 0 && last.cursor == r.Cursor && now-last.requestedAt < retryFirst
	if duplicate || !s.out.canScan() {
		return
	}
	last.cursor, last.requestedAt = r.Cursor, now
	p.batchSize.setPeerLimit(r.Most)
	most := p.batchSize.forSnapshotPage()
	s.out.requestScan(Scan{Cursor: r.Cursor, Most: most, to: p.origin, vector: ownVector(now)})
}

// Scan is a peer's request for one page of a snapshot. The caller reads the page from its record set and passes it to
// [Core.Scanned].
type Scan struct {
	Cursor rescind.Digest // the digest at which the snapshot page starts
	Most   int            // roughly how many records the snapshot page should hold

	to     Origin
	vector []VectorEntry // this node's version vector from before the scan
}

// Scanned answers the snapshot request s with the records that the caller found. next is the cursor of the following
// page, and done is true if this page is the last.
func (c *Core) Scanned(s Scan, records []rescind.Record, next rescind.Digest, done bool) {
	c.snapshot.sendPage(s, records, next, done)
}

func (s *snapshotTransfer) sendPage(scan Scan, records []rescind.Record, next rescind.Digest, done bool) {
	// Truncate the page to fit one message. That is needed only if digests cluster far more densely than a hash
	// function would make them. Anti-entropy later supplies any records that are cut off.
	records = records[:min(len(records), wire.MaxRecords)]
	if p := s.peers.get(scan.to); p != nil {
		p.snapshot.lastPage = len(records)
	}
	reply := &StateReply{Cursor: scan.Cursor, Next: next, Done: done, Vector: scan.vector, Records: records}
	s.replay.reply(scan.to, reply, len(records)+len(scan.vector))
}
