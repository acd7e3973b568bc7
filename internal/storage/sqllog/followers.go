package sqllog

import (
	"rescind/internal/protocol/lease"
	stream "rescind/internal/protocol/progress"
)

// followers reports the replica's rows and reads to the feed, which passes the replica's lease on to followers.
type followers struct {
	feed    lease.Feed // The feed is nil unless the replica listens for followers.
	ownRead uint64     // The reader has taken this many of this replica's records. The lane Log.reading guards it.
}

// ReportTo makes the replica report its rows and reads to feed. It must be called before Load.
func (l *Log) ReportTo(feed lease.Feed) { l.followers.feed = feed }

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

	switch {
	case v.isComplete:
		read := l.describeRead(v)
		if read.Last.Number > 0 && !l.recovery.isInProgress() {
			f.feed.NoteRow(read.Last) // A recovery may have ended since the reader took this row.
		}
		f.feed.NoteRead(read)
	case v.isLate:
		f.feed.NoteLate()
	}
}

// describeRead describes the complete read that has just ended. The caller holds the lane for reading.
func (l *Log) describeRead(v verdict) lease.Read {
	f := &l.followers
	positions, began := l.Held()
	read := lease.Read{Began: began, Replicas: 1 + len(l.Peers()), GivesLease: v.givesLease, IsLate: v.isLate}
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
	return read
}

func (p place) named() lease.Row { return lease.Row{Number: uint64(p.seq), ID: uint64(p.id)} }
