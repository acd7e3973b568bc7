package follower

import (
	"context"

	"rescind/follow"
	"rescind/follow/stream"
)

// surveyed is one answer to a survey, or the survey's end.
type surveyed struct {
	stream.Answer              // zero at the end
	during        *stream.Conn // the connection to the parent when the survey began
	unanswered    bool         // see follow.Child.Surveyed
}

// survey asks the other parents how stale they are. It ends within two seconds, or with ctx.
func (l *link) survey(ctx context.Context, order *follow.Survey, during *stream.Conn) {
	deliver := func(s surveyed) {
		select {
		case l.surveyed <- s:
		case <-ctx.Done():
			if s.Conn != nil {
				s.Conn.Close()
			}
		}
	}
	unanswered := l.dialer.Survey(ctx, order, during, func(a stream.Answer) {
		deliver(surveyed{Answer: a, during: during})
	})
	deliver(surveyed{during: during, unanswered: unanswered})
}

// consider handles one answer to a survey, or the survey's end. It moves to the answering parent if the child
// prefers that parent.
func (l *link) consider(ctx context.Context, s surveyed) {
	current := s.during == l.conn
	switch {
	case s.Offer == nil && current:
		l.child.Surveyed(l.now(), s.unanswered)
	case s.Offer == nil:
	case current && l.child.Offered(l.now(), s.Offer):
		stale, _ := l.child.Parent()
		l.cfg.Logger.Info("leaving a stale parent", "node", l.cfg.Name, "from", stale, "to", s.Offer.Name)
		l.disconnect()
		l.connect(ctx, dialed{conn: s.Conn})
	default:
		s.Conn.Close()
	}
}
