package follower

import (
	"context"

	"rescind/follow"
	"rescind/follow/stream"
)

// survey asks the other parents how stale they are. It ends within two seconds, or with ctx. during is the connection
// to the current parent; the answers are discarded once it has been abandoned.
func (l *link) survey(ctx context.Context, order *follow.Survey, during *stream.Conn) {
	unanswered := l.dialer.Survey(ctx, order, during, func(a stream.Answer) {
		moved := false
		l.handle(ctx, func(now follow.Now) {
			if moved = during == l.conn && l.child.Offered(now, a.Offer); moved {
				l.moveTo(ctx, now, a)
			}
		})
		if !moved {
			a.Conn.Close()
		}
	})
	l.handle(ctx, func(now follow.Now) {
		if during == l.conn {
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
