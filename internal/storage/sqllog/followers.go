package sqllog

import (
	"context"
	"sync"
	"time"

	"rescind/internal/lease"
	stream "rescind/internal/progress"
	"rescind/internal/retry"
)

// Followers acknowledge no logout, so every logout must wait for FreshFor while a follower relies on proofs. The
// replicas that send proofs therefore keep one more row in rescind_peers, which they share. To a writer that does not
// know this row, it is a replica without gossip, and has the same effect. Nobody deletes the row: it expires.
//
// A read is a proof only if the row was stored before the read began. A logout that has not seen the row was then
// committed before that read, which finds it.

// followers is the state with which a replica proves its reads.
type followers struct {
	feed lease.Feed    // The feed is nil unless the replica listens for followers.
	wake chan struct{} // A signal makes keepFollowersRow look at once.

	// The lane Log.reading guards these fields.
	ownRead uint64 // The reader has taken this many of this replica's records.

	mu        sync.Mutex // mu guards the fields below.
	wantedAt  moment     // A follower last asked for proofs at this time.
	renewedAt moment     // This is not set if the row is known to be missing.
	since     moment     // The row has existed without a break since this time.
	isFailing bool       // The latest renewal has failed.
}

// ProveTo makes the replica report its rows and reads to feed. It must be called before Load.
func (l *Log) ProveTo(feed lease.Feed) {
	f := &l.followers
	f.feed = feed
	f.wake = make(chan struct{}, 1)
	feed.OfferProofs(func() { f.noteWanted(l.cfg.Steady()) })
}

// Proves reports whether ProveTo has been called.
func (l *Log) Proves() bool { return l.followers.feed != nil }

func (f *followers) noteWanted(now time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.wantedAt = momentOf(now)
	if !f.hasRowLocked(now) && !f.isFailing {
		signal(f.wake)
	}
}

// hasRowLocked reports whether the row exists, and will outlast a proof.
func (f *followers) hasRowLocked(now time.Duration) bool {
	return f.renewedAt.isAfter(now - 2*renewEvery)
}

func (f *followers) isRenewalDue(now time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.wantedAt.isAfter(now-maxPause) && !f.renewedAt.isAfter(now-renewEvery)
}

// keepFollowersRow renews the row while followers ask for proofs, until ctx ends.
func (l *Log) keepFollowersRow(ctx context.Context) {
	f := &l.followers
	for f.feed != nil && retry.PauseUnless(ctx, maxPause, f.wake) {
		if f.isRenewalDue(l.cfg.Steady()) {
			l.renewFollowersRow(ctx)
		}
	}
}

func (l *Log) renewFollowersRow(ctx context.Context) {
	var row registration // Older replicas read the row's lead as a peer's clock lead, so it must be accurate.
	l.Registry.ownRow.change(func() { row.lead = l.Registry.ownRow.clock.measured })

	began := l.cfg.Steady()
	err := l.writing.do(ctx, func() error {
		data := l.cfg.seal(row.encode())
		_, err := l.db.exec(ctx, registerPeer, int64(followersNode), data, int64(Lease.Seconds()), l.cfg.KeyCheck[:])
		return err
	})
	ended := l.cfg.Steady()

	f := &l.followers
	f.mu.Lock()
	defer f.mu.Unlock()
	f.isFailing = err != nil
	if f.isFailing {
		return
	}
	if !f.hasRowLocked(ended) {
		f.since = momentOf(ended)
		signal(l.freshness.wanted) // Checks are waiting for the first proof.
	}
	f.renewedAt = momentOf(began)
}

// markMissing notes that the table may have lacked the row at the given time.
func (f *followers) markMissing(at time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.since.isAfter(at) {
		f.renewedAt = moment{}
		signal(f.wake)
	}
}

// noteListing records whether a read of rescind_peers has found the row.
func (f *followers) noteListing(isListed bool, began time.Duration) {
	if !isListed {
		f.markMissing(began)
	}
}

// noteLate lets the followers' checks stop waiting.
func (f *followers) noteLate() {
	if f.feed != nil {
		f.feed.NoteLate()
	}
}

// noteRewind notes that the reader starts again at the first row. The list may hold records that the log lacks, so no
// follower resumes here until the recovery has ended.
func (f *followers) noteRewind() {
	if f.feed != nil {
		f.feed.ForgetRows()
	}
}

// feedRow reports a row that the reader has taken. The caller holds the lane for reading.
//
// List.Merge passes on the other replicas' new rows. feedRow adds this replica's own, and the rows that Load reads.
// With those, a follower can resume at a replica that has only just started.
func (l *Log) feedRow(row place, e entry) {
	f := &l.followers
	isOwn := e.origin == l.identity.Origin
	if isOwn {
		f.ownRead = max(f.ownRead, e.own)
	}
	if f.feed == nil {
		return
	}

	isOwnNews := isOwn && !l.isRepeat(e)
	if isOwnNews || !l.reader.isFollowing {
		f.feed.Append(e.records...)
	}
	if !l.recovery.isInProgress() {
		f.feed.NoteRow(row.named())
	}
}

// feedRead reports the end of a read. The caller holds the lane for reading.
func (l *Log) feedRead(v verdict) {
	f := &l.followers
	if f.feed == nil {
		return
	}

	if v.isComplete {
		read := l.describeRead()
		read.IsProof = read.IsProof && v.givesLease
		if read.Last.Number > 0 && !l.recovery.isInProgress() {
			f.feed.NoteRow(read.Last) // A recovery may have ended since the reader took this row.
		}
		f.feed.NoteRead(read)
	}

	// The followers must not wait for leases that do not come.
	isUnleased := v.isComplete && !v.givesLease
	if v.isLate || isUnleased {
		f.feed.NoteLate()
	}
}

// describeRead describes the complete read that has just ended. The caller holds the lane for reading.
func (l *Log) describeRead() lease.Read {
	f := &l.followers
	positions, began := l.Held()
	read := lease.Read{Began: began}
	if !l.reader.isFaulty() {
		read.Last = l.reader.last.named()
	}

	noteLogged := func(origin uint64, at stream.Position) {
		read.Logged = append(read.Logged, stream.Stream{Origin: stream.Origin(origin), At: at, Based: true})
	}
	noteLogged(l.identity.Origin, stream.Position{Epoch: epoch, Seq: f.ownRead})
	for origin, at := range positions {
		noteLogged(origin, at)
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	read.IsProof = f.hasRowLocked(began) && !f.since.isAfter(began)
	return read
}

func (p place) named() lease.Row { return lease.Row{Number: uint64(p.seq), ID: uint64(p.id)} }
