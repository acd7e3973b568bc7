package gossiptest

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"rescind"
)

const (
	// settleTime is how long all lists must have held a logout before every later copy of them must hold it too. A
	// replica that is finishing a copy may rely on a heartbeat of about this age.
	settleTime = 2 * time.Second

	// spreadTime limits how long two connected replicas may differ in a logout or in their start times. It allows for
	// the anti-entropy rounds after a partition, each of which takes five seconds if one of its messages is lost.
	spreadTime = 30 * time.Second

	// findTime is how long a ready replica must have been findable before no survey may miss it.
	findTime = 7 * time.Second

	checkEvery = 50 * time.Millisecond
)

// oracle checks the promise of replicas without disks. It knows the truth about all replicas, and checks five rules:
//
//  1. A logout is settled once every list that covers its token has held the logout for settleTime, or once no replica
//     runs. From then on the token never passes at a ready replica.
//  2. A confirmed logout reaches every replica that is connected to one of its holders within spreadTime. A logout can
//     thus stay unsettled only within the documented limits: a replica is cut off from it, or all of its holders have
//     died while a replica without it survived.
//  3. A replica takes the earlier start time of a connected replica within spreadTime, so good tokens pass again.
//  4. No replica starts a list while it could find a holder. That list would refuse good tokens.
//  5. No replica confirms a logout by itself while it could find another replica.
type oracle struct {
	logouts []*trackedLogout
	starts  map[*replica]rescind.Millis // the start time that each replica had at the last check
	since   map[condition]period        // the conditions that may hold only for a limited time
	history []string
	err     error

	settled, lists, merges, confirmedAlone int // how often these things happened, to show that the runs reach them
}

type trackedLogout struct {
	*logout
	lackedAt time.Duration // the last time at which a list that covers the token lacked the logout
	settled  bool
}

// condition is a relation of one replica to another one, or to a logout.
type condition struct {
	name    string
	replica *replica
	other   any
}

type period struct{ from, to time.Duration }

// holdsFor notes that c holds now, and returns for how long it has held at every check.
func (o *oracle) holdsFor(now time.Duration, c condition) time.Duration {
	p := o.since[c]
	if p.to < now-checkEvery {
		p.from = now
	}
	o.since[c] = period{p.from, now}
	return now - p.from
}

func (f *fleet) note(format string, args ...any) {
	f.oracle.history = append(f.oracle.history, fmt.Sprintf("%8v ", f.now)+fmt.Sprintf(format, args...))
}

func (o *oracle) fail(format string, args ...any) {
	o.err = errors.Join(o.err, fmt.Errorf(format, args...))
}

func (o *oracle) confirmed(f *fleet, r *replica, l *logout) {
	if f.record != nil {
		f.record.logouts = append(f.record.logouts, confirmedLogout{l, r, f.now})
		return
	}
	o.logouts = append(o.logouts, &trackedLogout{logout: l, lackedAt: f.now})
	if f.users != nil {
		f.users.logouts = append(f.users.logouts, confirmedLogout{l, r, f.now})
	}
	if r.acked >= l.seq {
		return
	}
	o.confirmedAlone++
	if q := o.findable(f, r); q != nil {
		o.fail("rule 5: %s confirmed a logout by itself, although it could find %s", r.name, q.name)
	}
}

// findable returns a ready replica that r's surveys cannot have missed, or nil.
func (o *oracle) findable(f *fleet, r *replica) *replica {
	for _, q := range f.replicas {
		if p := o.since[condition{"finds", r, q}]; p.to >= f.now-checkEvery && p.to-p.from >= findTime {
			return q
		}
	}
	return nil
}

func (o *oracle) check(f *fleet) error {
	if f.record != nil {
		return f.record.check(f)
	}
	for _, r := range f.replicas {
		if start := r.core.InMemory().ListStart(); start != o.starts[r] {
			o.startChanged(f, r, start)
		}
	}
	if f.now%checkEvery == 0 {
		if f.users != nil {
			f.users.act(f)
		}
		o.checkPairs(f)
		for _, l := range o.logouts {
			if !l.settled {
				o.checkSpread(f, l)
			}
		}
	}
	return o.err
}

// startChanged checks rules 1 and 4. A set only grows, so a settled logout can be revived only by a new start time.
func (o *oracle) startChanged(f *fleet, r *replica, start rescind.Millis) {
	f.note("%s has the start time %v", r.name, time.Duration(start-dawn)*time.Millisecond)
	switch isNew := start > f.wall(r); {
	case o.starts[r] != 0:
		o.merges++
	case isNew && !slices.ContainsFunc(f.replicas, func(q *replica) bool { return o.starts[q] == start }):
		o.lists++
		if q := o.findable(f, r); q != nil {
			o.fail("rule 4: %s started a list, although it could find %s", r.name, q.name)
		}
	}
	o.starts[r] = start
	for _, l := range o.logouts {
		if l.settled && r.covers(l.issuedAt) && !r.holds(l.logout) {
			o.fail("rule 1: a logged-out token passes again at %s", r.name)
			return
		}
	}
}

func (o *oracle) checkPairs(f *fleet) {
	for _, r := range f.replicas {
		for _, q := range f.replicas {
			if q == r || q.readyAt == 0 {
				continue
			}
			isResolved := f.gossip && f.isListedFor(r, q) && f.now >= max(f.dnsUpAt, r.dnsUpAt)
			if f.connected(r, q) || isResolved && !f.areApart(r, q) {
				o.holdsFor(f.now, condition{"finds", r, q})
			}
			isBehind := f.connected(r, q) && f.connected(q, r) && f.now >= f.pagesAt &&
				!r.covers(q.core.InMemory().ListStart())
			if isBehind && o.holdsFor(f.now, condition{"is behind", r, q}) > spreadTime {
				o.fail("rule 3: %s has not taken the start time of %s", r.name, q.name)
			}
		}
	}
}

func (o *oracle) checkSpread(f *fleet, l *trackedLogout) {
	for _, r := range f.replicas {
		if !r.covers(l.issuedAt) || r.holds(l.logout) {
			continue
		}
		l.lackedAt = f.now
		isSource := func(q *replica) bool { return q.readyAt != 0 && f.connected(r, q) && q.holds(l.logout) }
		canFetch := f.now >= f.pagesAt && slices.ContainsFunc(f.replicas, isSource)
		if canFetch && o.holdsFor(f.now, condition{"lacks", r, l}) > spreadTime {
			o.fail("rule 2: a logout has not reached %s", r.name)
		}
	}
	if f.now-l.lackedAt >= settleTime {
		l.settled = true
		o.settled++
	}
}

// totalRestart settles all logouts, because no replica runs.
func (o *oracle) totalRestart() {
	for _, l := range o.logouts {
		l.settled = true
	}
}
