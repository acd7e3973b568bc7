package follower

import (
	"context"

	"rescind/follow"
	"rescind/follow/stream"
)

// survey asks parents for their offers, and moves to one that the child prefers. It ends within two seconds, or with
// ctx.
func (l *link) survey(ctx context.Context, order *follow.Survey) {
	l.dialer.Survey(ctx, order, func(a stream.Answer) {
		moved := false
		l.handle(ctx, func(now follow.Now) {
			moved = l.child.Offered(now, a.Offer)
			if moved {
				l.moveTo(ctx, now, a)
			}
		})
		if !moved {
			a.Conn.Close()
		}
	})
	l.handle(ctx, l.child.Surveyed)
}

// moveTo leaves the present parent, if there is one, for the one that gave the answer a.
func (l *link) moveTo(ctx context.Context, now follow.Now, a stream.Answer) {
	if l.conn != nil {
		former, _ := l.child.Parent()
		l.cfg.Logger.Info("leaving a silent, late or stale parent", "node", l.cfg.Name,
			"from", former, "to", a.Offer.Name)
	}
	l.abandonDial()
	l.leave()
	l.connect(ctx, now, a.Conn)
}
