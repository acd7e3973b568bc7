package follow

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"rescind"
	"rescind/internal/freshness"
	"rescind/internal/lease"
	"rescind/internal/progress"
)

// This file models a database and its members, as package sqllog and the engine drive a Feed. Their own tests hold
// those packages to the same rules.

const (
	simReadEvery = freshness.Window / 2
	simLease     = 3 * time.Second // The real lease is ten times as long, and would never expire within a run.
)

// simClock is a machine's steady clock. The zero value shows the true time.
type simClock struct {
	lead  time.Duration
	drift float64
}

func (w *world) newClock() simClock {
	return simClock{lead: time.Duration(w.rng.Int64N(int64(time.Hour))), drift: (w.rng.Float64() - 0.5) * 400e-6}
}

func (c simClock) at(now time.Duration) time.Duration {
	return c.lead + now + time.Duration(float64(now)*c.drift)
}

type simDatabase struct {
	rows           []simRow
	followersUntil time.Duration // The followers' row expires at this time.
	downUntil      time.Duration
}

type simRow struct {
	lease.Row
	logout *simLogout // The pointer is nil in a hello.
}

type simLogout struct {
	rescind.Record
	origin progress.Origin
	seq    uint64

	isInLog   bool
	wasLost   bool          // A restore has removed its row. Vectors then overstate, among members too.
	returnsAt time.Duration // This is set by the commit.
}

func (w *databaseWorld) appendRow(logout *simLogout) {
	row := lease.Row{Number: uint64(len(w.db.rows)) + 1, ID: w.rng.Uint64()}
	w.db.rows = append(w.db.rows, simRow{Row: row, logout: logout})
	if logout != nil {
		logout.isInLog = true
	}
}

// restore drops the latest rows. Nothing is promised of their logouts until a member has written them back.
func (w *databaseWorld) restore() {
	kept := max(1, len(w.db.rows)-w.rng.IntN(30))
	for _, row := range w.db.rows[kept:] {
		if row.logout != nil {
			row.logout.isInLog = false
			row.logout.wasLost = true
		}
	}
	w.db.rows = slices.Clone(w.db.rows[:kept])
}

// databaseMember is one process run of a member.
type databaseMember struct {
	simNode
	w          *databaseWorld
	log        lease.Feed
	origin     progress.Origin
	isReleased bool          // The member speaks version 7.
	readyAt    time.Duration // A member that is down is replaced at this time.

	positions, logged map[progress.Origin]uint64 // The set and the rows hold this many records of each member.
	uncommitted       []*simLogout

	last   lease.Row
	read   *simRead // The pointer is nil between reads.
	readAt time.Duration

	isWanted bool          // A follower has asked for proofs since the last renewal.
	rowUntil time.Duration // The member relies on the followers' row until this time.
}

// simRead is a read whose answer is under way.
type simRead struct {
	lease.Read
	rows     []simRow
	hasError bool
	endsAt   time.Duration
}

func (w *databaseWorld) startMember() *databaseMember {
	w.started++
	m := &databaseMember{
		w:          w,
		origin:     progress.Origin(w.started),
		isReleased: w.isMixed && w.rng.IntN(3) == 0,
		readyAt:    w.now,
		positions:  map[progress.Origin]uint64{},
		logged:     map[progress.Origin]uint64{},
	}
	m.name = fmt.Sprint("m", w.started)
	m.set = newSet()
	m.steady = w.newClock()

	// The bound stands for a member with another store, which no proof covers.
	tell := func() Told {
		return Told{Known: true, Bound: simBound, Members: []string{m.name}}
	}
	m.feed = NewFeed(FeedConfig{Name: m.name, Set: m, Snapshots: 4, ring: w.ring, Tell: tell})
	m.feed.Describe(Cluster{Traits: []uint64{1 << 60}})
	m.log = m.feed.Log
	if !m.isReleased {
		m.log.OfferLeases(func() time.Duration { return m.steady.at(w.now) }, func([]string) {})
		m.log.OfferProofs(func() { m.isWanted = true })
	}

	w.appendRow(nil)
	m.beginRead()
	m.endRead()
	m.publish()
	return m
}

func (m *databaseMember) step() {
	w := m.w
	if w.rng.IntN(10) == 0 {
		m.logOut()
	}
	if w.now >= w.db.downUntil && w.rng.IntN(2) == 0 {
		m.commit()
		m.renewFollowersRow()
	}

	if m.read != nil && w.now >= m.read.endsAt {
		m.endRead()
	}
	if m.read == nil && w.now >= m.readAt {
		m.beginRead()
	}
	m.publish()
}

// logOut accepts a logout, and gossips it if the world has gossip.
func (m *databaseMember) logOut() {
	w := m.w
	key := rescind.Key{Scope: rescind.ScopeJTI, Issuer: "i", ID: fmt.Sprint(len(w.logouts))}
	logout := &simLogout{
		Record: rescind.Record{Digest: m.set.Digest(key), IssuedBefore: rescind.Ever, ExpiresAt: w.wall() + 3_600_000},
		origin: m.origin,
		seq:    m.positions[m.origin] + 1,
	}
	w.logouts = append(w.logouts, logout)
	m.uncommitted = append(m.uncommitted, logout)
	m.take(logout)

	for _, peer := range w.parents {
		isNext := peer.positions[m.origin]+1 == logout.seq
		if w.hasGossip && isNext && w.rng.IntN(4) > 0 {
			peer.take(logout)
		}
	}
}

func (m *databaseMember) take(logout *simLogout) {
	m.set.Merge(logout.Record)
	m.feed.Append(logout.Record)
	m.positions[logout.origin] = max(m.positions[logout.origin], logout.seq)
}

// commit stores the member's logouts. Without the followers' row, they return at once.
func (m *databaseMember) commit() {
	w := m.w
	for _, logout := range m.uncommitted {
		w.appendRow(logout)
		logout.returnsAt = w.now
		if w.now < w.db.followersUntil {
			logout.returnsAt += freshness.Window
		}
		if !m.isReleased && w.plant != answersAtStart {
			logout.returnsAt = max(logout.returnsAt, m.readyAt+time.Second)
		}
	}
	m.uncommitted = nil
}

func (m *databaseMember) renewFollowersRow() {
	w := m.w
	isDue := m.isWanted && w.now >= m.rowUntil-simLease/3
	m.isWanted = false
	if !isDue {
		return
	}
	if w.now >= m.rowUntil {
		m.readAt = w.now
	}
	m.rowUntil = w.now + simLease*2/3
	if w.plant != noFollowersRow {
		w.db.followersUntil = w.now + simLease
	}
}

func (m *databaseMember) beginRead() {
	w := m.w
	m.readAt = w.now + simReadEvery
	m.read = &simRead{
		Read:     lease.Read{Began: m.steady.at(w.now), IsProof: w.now < m.rowUntil},
		rows:     w.db.rows,
		hasError: w.now < w.db.downUntil,
		endsAt:   w.delay(nil),
	}
}

func (m *databaseMember) endRead() {
	read := m.read
	m.read = nil
	if read.hasError {
		m.log.NoteLate()
		return
	}

	taken := int(m.last.Number)
	isLinked := taken == 0 || taken <= len(read.rows) && read.rows[taken-1].Row == m.last
	if !isLinked {
		m.recover()
		return
	}
	for _, row := range read.rows[taken:] {
		m.takeRow(row)
		m.log.NoteRow(row.Row)
	}

	read.Last = m.last
	read.Logged = streamsOf(m.logged)
	m.log.NoteRead(read.Read)
}

func (m *databaseMember) takeRow(row simRow) {
	m.last = row.Row
	if logout := row.logout; logout != nil {
		m.take(logout)
		m.logged[logout.origin] = max(m.logged[logout.origin], logout.seq)
	}
}

// recover writes back what a restore has lost, and reads the log again.
func (m *databaseMember) recover() {
	w := m.w
	m.log.ForgetRows()
	for _, logout := range w.logouts {
		if logout.wasLost && !logout.isInLog && m.set.Refuses(logout.Record) {
			w.appendRow(logout)
			logout.returnsAt = w.now + freshness.Window
		}
	}
	for _, row := range w.db.rows {
		m.last = row.Row
		if row.logout != nil && !m.set.Refuses(row.logout.Record) {
			m.takeRow(row)
		}
	}
	m.log.NoteRow(m.last)
}

func (m *databaseMember) publish() { m.feed.Publish(streamsOf(m.positions), !m.isReleased) }

func streamsOf(positions map[progress.Origin]uint64) (streams []progress.Stream) {
	for _, origin := range slices.Sorted(maps.Keys(positions)) {
		at := progress.Position{Epoch: 1, Seq: positions[origin]}
		streams = append(streams, progress.Stream{Origin: origin, At: at, Based: true})
	}
	return streams
}
