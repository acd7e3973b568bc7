package follow

import (
	"fmt"
	"slices"
	"time"

	"rescind"
	"rescind/internal/protocol/progress"
	"rescind/internal/protocol/recordfmt"
	"rescind/internal/replica"
)

// This file adds suspensions and reinstatements to the simulation. Each process run of a follower decides about its own
// subject. Its requests travel through relays, are sent again over each new connection, and wait in the sockets of
// frozen parents, which read them even after the follower has moved on.

// simPatience is how long a caller or a relay waits for a receipt.
const simPatience = 2 * time.Second

// simRequest is a decision that a follower has to send to its parent.
type simRequest struct {
	write  Write
	sentOn *simLink
	until  time.Duration

	from   *simLink // the connection of the follower that asked this relay; nil if the decision has entered here
	fromID uint64
}

// simDecider is what a follower keeps for its decisions.
type simDecider struct {
	stamps   replica.Stamps
	subject  rescind.Digest
	requests []*simRequest
}

type stampOf struct {
	subject rescind.Digest
	stamp   rescind.Millis
}

// decisionLog is the truth about decisions. Calls are numbered in the order in which they entered.
type decisionLog struct {
	lastID   uint64
	asked    map[stampOf]int // the call that made a request
	stored   map[stampOf]int // the call that a stored decision carries out
	answered []answeredCall
}

// answeredCall has succeeded once a member acknowledges the record.
type answeredCall struct {
	call    int
	subject rescind.Digest
	record  rescind.Record // The call has waited for this record, which is its last.
}

func newDecisionLog() *decisionLog {
	return &decisionLog{asked: map[stampOf]int{}, stored: map[stampOf]int{}}
}

// stepDecisions makes a decision now and then, and sends the requests that the current parent has not received.
func (f *simFollower) stepDecisions() error {
	w := f.w
	if w.decisions == nil {
		return nil
	}
	if w.happens(time.Second) {
		now := f.clock().Wall.Add(f.child.ClockOffset())
		request := recordfmt.Decision{Subject: f.decider.subject, Kind: recordfmt.Lift, Stamp: now, End: now}
		if w.rng.IntN(2) == 0 {
			request.Kind, request.End = recordfmt.Suspend, now+recordfmt.MaxDecisionSpan
		}
		request, err := f.decider.stamps.Stamp(request, f.set, now)
		if err != nil {
			return err
		}
		w.decisions.asked[stampOf{request.Subject, request.Stamp}] = len(w.decisions.asked) + 1
		f.queue(&simRequest{write: Write{Record: request.Record()}})
	}
	f.decider.requests = slices.DeleteFunc(f.decider.requests, func(q *simRequest) bool { return q.until < w.now })
	for _, q := range f.decider.requests {
		if l := f.link; l != nil && q.sentOn != l && f.child.MayWrite() {
			q.sentOn, l.up = l, append(l.up, moving{w.delay(l.up), Append(nil, &q.write)})
		}
	}
	return nil
}

func (f *simFollower) queue(q *simRequest) {
	f.w.decisions.lastID++
	q.write.ID, q.until = f.w.decisions.lastID, f.w.now+simPatience
	f.decider.requests = append(f.decider.requests, q)
}

// answered ends a request, and passes the receipt on if a follower of this relay is waiting for it.
func (f *simFollower) answered(r *Receipt) {
	f.decider.requests = slices.DeleteFunc(f.decider.requests, func(q *simRequest) bool {
		if q.write.ID == r.ID && q.from != nil {
			f.w.answer(q.from, q.fromID)
		}
		return q.write.ID == r.ID
	})
}

func (w *world) answer(l *simLink, id uint64) {
	l.down = append(l.down, moving{w.delay(l.down), Append(nil, &Receipt{ID: id})})
}

// readAbandoned lets n read the writes that have waited in connections which its followers have closed.
func (w *world) readAbandoned(n *simNode) {
	for _, l := range n.abandoned {
		for _, m := range l.up {
			frame, _ := Decode(m.frame)
			if write, ok := frame.(*Write); ok && l.feed == n.feed { // A restart closes the sockets.
				w.receive(n, l, write)
			}
		}
	}
	n.abandoned = nil
}

// receive handles a write that has reached the member or relay n over l.
func (w *world) receive(n *simNode, l *simLink, write *Write) {
	if n.of != nil {
		n.of.queue(&simRequest{write: *write, from: l, fromID: write.ID})
		return
	}
	m := w.members[slices.Index(w.all, n)]
	request := recordfmt.DecisionOf(write.Record)
	call := w.decisions.asked[stampOf{request.Subject, request.Stamp}]
	if w.bug == stampedOnArrival {
		request = request.WithStamp(w.wall()).After(m.set.Decision(request.Subject).Stamp)
	}
	w.decisions.stored[stampOf{request.Subject, request.Stamp}] = call
	store := func(r rescind.Record, ack rescind.Ack) (rescind.Receipt, error) {
		r, _ = m.set.Merge(r)
		place := progress.Position{Epoch: m.epoch, Seq: m.core.Propose([]rescind.Record{r})}
		m.feed.Append(r)
		m.pending = append(m.pending, ackedRecord{Record: r, origin: m.origin, place: place})
		if ack == rescind.AckAll {
			answered := answeredCall{call: call, subject: request.Subject, record: r}
			w.decisions.answered = append(w.decisions.answered, answered)
		}
		return rescind.Receipt{}, nil
	}
	member := replica.New(replica.Config{Set: m.set, MaxLifetime: simLifetime})
	if _, err := member.Decide(request, rescind.AckAll, w.wall().Time(), store); err != nil {
		panic(err) // store never fails
	}
	w.answer(l, write.ID)
}

// checkDecisions verifies that at no follower an earlier call has won over a call that has succeeded.
func (w *world) checkDecisions() error {
	if w.decisions == nil {
		return nil
	}
	for _, a := range w.decisions.answered {
		if !slices.ContainsFunc(w.acked, func(acked ackedRecord) bool { return acked.Record == a.record }) {
			continue
		}
		for _, n := range w.all[len(w.members):] {
			if winner := w.decisions.stored[stampOf{a.subject, n.set.Decision(a.subject).Stamp}]; winner < a.call {
				return fmt.Errorf("at %s, call %d has undone the later call %d", n.name, winner, a.call)
			}
		}
	}
	return nil
}
