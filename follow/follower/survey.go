package follower

import (
	"context"

	"rescind/follow"
	"rescind/follow/stream"
)

// survey asks the other parents how stale they are. It ends within two seconds, or with ctx. The answers are discarded
// if the node has left its current parent by then.
func (l *link) survey(ctx context.Context, order *follow.Survey, current *stream.Conn) {
	unanswered := l.dialer.Survey(ctx, order, current, func(a stream.Answer) {
		moved := false
		l.handle(ctx, func(now follow.Now) {
			if moved = current == l.conn && l.child.Offered(now, a.Offer); moved {
				l.moveTo(ctx, now, a)
			}
		})
		if !moved {
			a.Conn.Close()
		}
	})
	l.handle(ctx, func(now follow.Now) {
		if current == l.conn {
			l.child.Surveyed(now, unanswered)
		}
	})
}

// moveTo leaves the current parent for the one that gave the answer a.
func (l *link) moveTo(ctx context.Context, now follow.Now, a stream.Answer) {
	stale, _ := l.child.Parent()
	l.cfg.Logger.Info("leaving a stale parent", "node", l.cfg.Name, "from", stale, "to", a.Offer.Name)
	l.disconnect()
	l.connect(ctx, now, a.Conn)
}
