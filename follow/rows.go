package follow

import (
	"cmp"
	"math"
	"slices"

	"rescind/internal/protocol/lease"
	"rescind/internal/protocol/progress"
)

// A version vector cannot say what a child holds of a database's log, because members forget the positions of former
// members. So a child that asks for leases also reports the rows from the latest grants that it has received. It
// resumes at any parent whose feed reaches back to one of them.
//
// The rows travel in Hello.Vector, as the positions of reserved origins. The presence of these origins is also how a
// child asks for leases.

const (
	// helloRows is how many rows a Hello names. One would not do, because the next parent may not have read it yet.
	helloRows = 8

	firstRowOrigin = progress.Origin(math.MaxUint64 - helloRows + 1)

	// minIndexed is how many rows a feed remembers at least: half a minute of 500 commits a second.
	minIndexed = 1 << 14
)

// recentRows holds the last different rows that a child's grants have named, the latest first.
type recentRows [helloRows]lease.Row

func (r *recentRows) add(row lease.Row) {
	if !slices.Contains(r[:], row) {
		copy(r[1:], r[:])
		r[0] = row
	}
}

// addTo returns a copy of v that names the rows.
func (r *recentRows) addTo(v Vector) Vector {
	streams := make([]progress.Stream, len(r))
	for i, row := range r {
		streams[i].Origin = firstRowOrigin + progress.Origin(i)
		streams[i].At = progress.Position{Epoch: row.ID, Seq: row.Number}
	}
	return v.join(streams)
}

// rows returns the rows that the vector of a Hello names. It returns none unless the child asks for leases.
func (v Vector) rows() (rows []lease.Row) {
	first, _ := v.find(firstRowOrigin)
	for _, s := range v[first:] {
		rows = append(rows, lease.Row{Number: s.At.Seq, ID: s.At.Epoch})
	}
	return rows
}

// rowIndex finds the latest rows of the log in a feed.
type rowIndex struct {
	entries []indexedRow      // The entries are sorted by number.
	logged  []progress.Stream // See lease.Read.Logged.
}

// indexedRow says that the records of all later rows are in the feed from position at.
type indexedRow struct {
	lease.Row
	at uint64
}

func (f logFeed) NoteRow(row lease.Row) {
	f.mu.Lock()
	defer f.mu.Unlock()
	x := &f.log.rows
	count := len(x.entries)
	if count > 0 && x.entries[count-1].Row == row {
		return
	}

	if count == 2*minIndexed {
		x.entries = slices.Delete(x.entries, 0, minIndexed)
	}
	x.entries = append(x.entries, indexedRow{Row: row, at: f.ring.end})
}

func (f logFeed) ForgetRows() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.log.rows.entries = nil
}

// find returns the position after the latest of the rows that the index knows.
func (x *rowIndex) find(rows []lease.Row) (at uint64, isFound bool) {
	byNumber := func(e indexedRow, row lease.Row) int { return cmp.Compare(e.Number, row.Number) }
	for _, row := range rows {
		i, hasNumber := slices.BinarySearchFunc(x.entries, row, byNumber)
		if hasNumber && x.entries[i].ID == row.ID {
			at = max(at, x.entries[i].at)
			isFound = true
		}
	}
	return at, isFound
}

// placeByRowLocked is placeLocked for a member with a database. The child's row accounts for every record that is in
// the log. Its vector must account for the others, such as those that members have gossiped during an outage.
func (f *Feed) placeByRowLocked(v Vector) (at uint64, ok bool) {
	afterRow, isFound := f.log.rows.find(v.rows())
	if !isFound || afterRow < f.ring.start() {
		return 0, false
	}
	checkpoint, ok := f.checkpointLocked(v.join(f.log.rows.logged))
	return min(afterRow, checkpoint), ok
}
