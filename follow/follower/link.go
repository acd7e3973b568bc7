package follower

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"rescind"
	"rescind/follow"
	"rescind/follow/stream"
	"rescind/internal/telemetry"
)

// link holds the node's connection to its parent, or its search for a parent. A single goroutine owns it.
type link struct {
	*Node
	child  *follow.Child
	dialer *stream.Dialer
	conn   *stream.Conn // nil: none

	dialed   chan dialed
	received chan received
	surveyed chan surveyed

	statedLifetime time.Duration // the members' maximum token lifetime; 0 until a parent has stated it
	conflicts      conflicts

	trouble  error // why there is no parent
	troubles int   // consecutive failures since the node last had a parent
}

// dialed is the result of an attempt to connect to a parent.
type dialed struct {
	conn *stream.Conn
	err  error
}

// received is a batch of frames from one connection. err is set if the connection has ended.
type received struct {
	conn   *stream.Conn
	frames []follow.Frame
	err    error
}

func newLink(n *Node, d *stream.Dialer, cfg follow.ChildConfig) *link {
	l := &link{
		Node:     n,
		child:    follow.NewChild(cfg),
		dialer:   d,
		dialed:   make(chan dialed),
		received: make(chan received),
		surveyed: make(chan surveyed),
	}
	l.child.SetParents(d.Parents())
	return l
}

// run follows one parent after the other until ctx ends.
func (l *link) run(ctx context.Context) {
	tick := time.NewTimer(0)
	defer tick.Stop()
	defer l.disconnect()
	l.child.Tick(l.now())
	for {
		l.work(ctx)
		l.publish()
		at := l.now().Steady
		tick.Reset(max(min(l.child.Next(), l.writes.next(at))-at, 0))
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			l.child.Tick(l.now())
		case d := <-l.dialed:
			l.connect(ctx, d)
		case r := <-l.received:
			l.take(ctx, r)
		case s := <-l.surveyed:
			l.consider(ctx, s)
		case <-l.writes.wake:
			if l.writes.draining() {
				l.child.Hurry(l.now())
			}
		}
	}
}

func (l *link) connect(ctx context.Context, d dialed) {
	l.child.SetParents(l.dialer.Parents())
	if d.err != nil {
		l.failed(d.err)
		l.child.Lost(l.now())
		return
	}
	l.conn = d.conn
	l.running.Go(func() { l.read(ctx, d.conn) })
	l.child.Connected(l.now())
}

// read passes the frames from c to the link's goroutine until the connection or ctx ends.
func (l *link) read(ctx context.Context, c *stream.Conn) {
	for {
		r := received{conn: c}
		for r.err == nil && (r.frames == nil || c.Buffered()) {
			var f follow.Frame
			if f, r.err = c.Receive(); r.err == nil {
				r.frames = append(r.frames, f)
			}
		}
		select {
		case l.received <- r:
		case <-ctx.Done():
			return
		}
		if r.err != nil {
			return
		}
	}
}

// take handles a batch of frames. It discards them once their connection has been abandoned.
func (l *link) take(ctx context.Context, r received) {
	for _, f := range r.frames {
		if r.conn != l.conn {
			return
		}
		if receipt, ok := f.(*follow.Receipt); ok {
			l.writes.answered(receipt, l.now().Steady)
			continue
		}
		_ = l.child.Step(l.now(), f) // on an error, the next Ready asks to hang up
		l.work(ctx)
	}
	if r.err != nil && r.conn == l.conn {
		l.failed(r.err)
		l.disconnect()
		l.child.Lost(l.now())
	}
}

// failed records why the node has no parent, and logs a sample of such failures. The first failure is not a
// warning, because parents routinely send their followers elsewhere.
func (l *link) failed(err error) {
	l.trouble = err
	l.troubles++
	level := slog.LevelInfo
	if l.troubles > 1 {
		level = slog.LevelWarn
	}
	if telemetry.ShouldLog(l.troubles) {
		l.cfg.Logger.Log(l.alive, level, "not connected to any parent; trying again",
			"node", l.cfg.Name, "error", err, "attempts", l.troubles)
	}
}

func (l *link) disconnect() {
	if l.conn != nil {
		l.conn.Close()
		l.conn = nil
		l.writes.lost()
	}
}

// work carries out the child's pending actions in the order that package follow requires, and sends queued requests
// to the parent.
func (l *link) work(ctx context.Context) {
	r := l.child.Ready()
	if r.Refused != nil {
		l.refuse(r.Refused)
	}
	if r.LegacyKey != nil {
		l.set.SetLegacyKey(r.LegacyKey.Key)
	}
	if r.Described {
		l.adoptCluster()
	}
	if r.Interrupt && l.feed != nil {
		l.feed.Interrupt()
	}
	l.set.MergeAll(r.Apply, func(joined rescind.Record) { l.replica.Notify(joined, false) })
	l.set.MergeAll(r.Heal, l.onRepaired)
	if l.feed != nil && !r.Loading {
		l.feed.Append(r.Apply...)
	}
	if held, whole := l.child.Held(); r.Moved {
		l.replica.Versions.Publish(held)
		if l.feed != nil {
			l.feed.Publish(held, whole)
		}
	}
	if r.HangUp != "" {
		l.failed(errors.New(r.HangUp))
		l.disconnect()
	}
	if r.Dial {
		l.running.Go(func() {
			c, err := l.dialer.Dial(ctx)
			select {
			case l.dialed <- dialed{c, err}:
			case <-ctx.Done():
				if c != nil {
					c.Close()
				}
			}
		})
	}
	if parent := l.conn; r.Survey != nil {
		l.running.Go(func() { l.survey(ctx, r.Survey, parent) })
	}
	if l.child.MayWrite() {
		r.Send = append(r.Send, l.writes.due(l.now())...)
	}
	if l.conn == nil || len(r.Send) == 0 {
		return
	}
	if err := l.conn.Send(r.Send...); err != nil {
		l.failed(err)
		l.disconnect()
		l.child.Lost(l.now())
	}
}

// onRepaired handles a missing record that anti-entropy has found.
func (l *link) onRepaired(r rescind.Record) {
	l.replica.Notify(r, false)
	if l.feed != nil {
		l.feed.Append(r)
	}
	if n := l.healed.Add(1); telemetry.ShouldLog(n) {
		l.cfg.Logger.Warn("anti-entropy with the parent found a revocation that was missing here",
			"node", l.cfg.Name, "so_far", n)
	}
}

// publish makes the link's current state visible to other goroutines.
func (l *link) publish() {
	before := l.linkState.Load()
	s := &linkState{state: l.child.State(), proof: l.child.Proof(), ready: l.child.Loaded(), ahead: l.child.ClockAhead()}
	s.parent, s.told = l.child.Parent()
	if behind, off := l.child.ClockOff(); off {
		s.clockOff = behind
	}
	if s.state == follow.Following {
		l.trouble, l.troubles, l.conflicts.orphaned = nil, 0, false
	}
	s.cluster, s.conflicts = l.child.Cluster(), l.conflicts
	if l.trouble != nil {
		s.trouble = l.trouble.Error()
	}
	l.linkState.Store(s)
	if s.ready && !before.ready {
		l.set.Loaded()
		close(l.readyCh)
		l.cfg.Logger.Info("following", "node", l.cfg.Name, "parent", s.parent, "revocations", l.set.Len())
	}
	if s.clockOff != 0 && before.clockOff == 0 {
		l.cfg.Logger.Error("this machine's clock differs too much from the parent's; no token is accepted here until "+
			"the clocks are synchronised",
			"node", l.cfg.Name, "parent", s.parent, "behind", s.clockOff)
	}
}
