package follow

import (
	"fmt"
	"math"
	"time"
)

// While its parent is stale, a child surveys the other parents on separate connections. It keeps its parent until
// another one has offered a better bound, so a survey that finds nothing costs no transfer.

const (
	// A parent is stale if its staleness bound is staleAfter or more. A healthy member on a shared log reports up to 2
	// s.
	staleAfter = 3 * time.Second

	// A parent is fresher if its bound is smaller by fresherBy, and equally stale if its bound is larger by at most
	// equalWithin. The gap between the two absorbs the jitter of heartbeats, which could make a child move back.
	fresherBy   = 1500 * time.Millisecond
	equalWithin = time.Second

	// The first survey of a stale period asks up to firstAsked parents, which covers the largest member list.
	// Later ones ask fewer and less often, because during an outage all followers repeat them.
	firstAsked      = 8
	laterAsked      = 4
	firstSurveyWait = time.Second
	mostSurveyWait  = 3 * time.Second

	// settleWithin is how long after its first proof a child becomes ready even if a fresher parent is still busy.
	settleWithin = 30 * time.Second

	// blindWait is the pause between moves to parents that answer no Inquiry, once each has been tried. It doubles
	// with each transfer of the whole set, up to mostBlindDoublings times.
	blindWait          = 10 * time.Second
	mostBlindDoublings = 5

	unknownBound = time.Duration(math.MaxInt64 / 2)
)

// Inquiry asks a parent for an Offer. It is the first frame of a connection, and a Hello may follow the Offer.
// A parent of version 2 closes the connection instead.
type Inquiry struct{ Hello }

// Offer says what a parent could do for the child that sent an Inquiry.
type Offer struct {
	Name    string
	Known   bool          // whether Bound is valid
	Bound   time.Duration // the parent's staleness
	Busy    bool          // the parent would turn the child away now
	Cluster Cluster
}

// Survey orders the caller of a Child to send an Inquiry to other parents, all at once. The caller passes each Offer
// to Child.Offered, and then calls Child.Surveyed. It abandons the survey when the child's connection ends.
type Survey struct {
	Inquiry *Inquiry
	Parents int // how many to ask at most, chosen at random
}

// Offer answers an Inquiry. It reserves nothing for the child.
func (f *Feed) Offer(q *Inquiry) *Offer {
	report := f.currentReport()
	f.mu.Lock()
	defer f.mu.Unlock()
	_, resumed := f.placeLocked(q.Vector)
	return &Offer{
		Name: f.cfg.Name, Known: report.Known && f.refusalLocked(q.Hello, report.Path) == nil, Bound: report.Bound,
		Busy: !resumed && f.loading >= f.cfg.Snapshots, Cluster: *f.clusterLocked(),
	}
}

// search is a child's search for a fresher parent.
type search struct {
	bound time.Duration // the parent's latest bound, or unknownBound
	at    time.Duration // when the parent stated it

	running  bool          // a survey is under way
	deferred bool          // that survey has found a better parent, which is busy
	surveys  int           // the surveys completed on this connection since the parent was last fresh
	due      time.Duration // the earliest time for the next survey

	blindMoves int           // moves to a parent of unknown bound since a parent was last fresh
	blindAt    time.Duration // the earliest time for the next such move
	transfers  int           // snapshots received since a parent was last fresh

	settled  bool          // the child may be ready: its proof was fresh, or no better proof is available
	settleAt time.Duration // when settled becomes true at the latest; 0 before the first proof
}

// noteBound records the bound that an echo states, and starts a survey if the parent is stale and one is due.
func (c *Child) noteBound(now Now, e *Echo) {
	s := &c.search
	s.bound, s.at = boundOf(e.Known, e.Bound), now.Steady
	if s.bound < staleAfter {
		*s = search{bound: s.bound, at: s.at, running: s.running, due: s.due, settled: true}
		return
	}
	if e.Known && s.settleAt == 0 {
		s.settleAt = now.Steady + settleWithin
	}
	s.settled = s.settled || e.Known && c.parents == 1
	if s.running || now.Steady < s.due {
		return
	}
	c.ready.Survey = &Survey{Inquiry: &Inquiry{*c.hello()}, Parents: laterAsked}
	if s.surveys == 0 {
		c.ready.Survey.Parents = firstAsked
	}
	s.running, s.deferred = true, false
}

func boundOf(known bool, bound time.Duration) time.Duration {
	if !known {
		return unknownBound
	}
	return bound
}

// better reports whether the child should leave its stale parent for the parent that made the offer o.
//
// In an open cluster, one member that is cut off makes all members equally stale. The side with more members then
// learns of more revocations.
func (c *Child) better(now Now, o *Offer) bool {
	own := c.search.bound + now.Steady - c.search.at
	reachesMore := c.reachable > 0 && o.Cluster.Reachable > c.reachable
	return o.Known && (o.Bound+fresherBy <= own || reachesMore && o.Bound <= own+equalWithin)
}

// Offered takes an answer to the running survey. If it returns true, the child has left its parent: the caller closes
// that connection, takes the connection of the Offer instead, and calls Connected.
func (c *Child) Offered(now Now, o *Offer) (move bool) {
	s := &c.search
	if !s.running || c.checkIdentity(o.Name, &o.Cluster) != nil {
		return false
	}
	if s.bound < staleAfter || !c.better(now, o) {
		return false
	}
	if o.Busy {
		s.deferred = true
		return false
	}
	c.Lost(now)
	return true
}

// Surveyed ends the running survey. unanswered is true if a parent closed the connection without an Offer. Such a
// parent is probably of version 2, and the child can learn its bound only by following it.
func (c *Child) Surveyed(now Now, unanswered bool) {
	s := &c.search
	if !s.running {
		return
	}
	wait := min(firstSurveyWait<<min(s.surveys, 2), mostSurveyWait)
	s.running, s.due = false, now.Steady+wait-c.jitter(wait/4)
	switch {
	case s.bound < staleAfter:
	case s.deferred && !s.settled: // readiness waits for this, so the child asks again soon
		s.due = now.Steady + c.jitter(firstSurveyWait)
	case unanswered && now.Steady >= s.blindAt:
		c.moveBlindly(now)
	default:
		s.surveys++
		s.settled = s.settled || s.bound != unknownBound
	}
}

// moveBlindly leaves the parent for the next one, whose bound is unknown.
func (c *Child) moveBlindly(now Now) {
	s := &c.search
	s.blindMoves++
	if s.blindMoves >= c.parents-1 {
		s.blindAt = now.Steady + blindWait<<min(s.transfers, mostBlindDoublings)
	}
	c.hangUp(now, fmt.Sprintf("%s is stale; another parent may be fresher", c.parent))
}
