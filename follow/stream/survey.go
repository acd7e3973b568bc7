package stream

import (
	"context"
	"slices"
	"sync"
	"time"

	"rescind/follow"
)

// surveyWait bounds a survey. A parent that is unreachable delays the next survey, and a new follower whose parent
// is stale, by this much.
const surveyWait = 2 * time.Second

// Answer is a parent's answer to a survey.
type Answer struct {
	Offer *follow.Offer
	Conn  *Conn // the receiver closes it, or sends a Hello on it at once
}

// Survey asks for offers at up to s.Parents addresses. Successive calls take the addresses in turn. Survey asks the
// present parent's address too, because a balancer there may lead to another parent.
//
// Survey calls answered for each offer, possibly from several goroutines, and returns when all calls have returned.
func (d *Dialer) Survey(ctx context.Context, s *follow.Survey, answered func(Answer)) {
	ctx, cancel := context.WithTimeout(ctx, surveyWait)
	defer cancel()
	all, _ := d.resolve(ctx) // without addresses there is nobody to ask

	var asking sync.WaitGroup
	for _, address := range d.takeTurn(all, s.Parents) {
		asking.Go(func() {
			conn, err := d.connect(ctx, address)
			if err != nil {
				return
			}
			if offer := inquire(ctx, conn, s.Inquiry); offer != nil {
				answered(Answer{offer, conn})
				return
			}
			conn.Close()
		})
	}
	asking.Wait()
}

// takeTurn returns the next n of the addresses, or all if there are fewer. It reorders its argument.
func (d *Dialer) takeTurn(addresses []string, n int) []string {
	slices.Sort(addresses)
	var taken []string
	for range min(n, len(addresses)) {
		taken = append(taken, addresses[d.turn.Add(1)%uint64(len(addresses))])
	}
	return taken
}

// inquire returns the parent's offer, or nil if the connection or ctx ends first.
func inquire(ctx context.Context, conn *Conn, q *follow.Inquiry) *follow.Offer {
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	var answer follow.Frame
	if conn.Send(q) == nil {
		answer, _ = conn.Receive()
	}
	if offer, ok := answer.(*follow.Offer); stop() && ok {
		return offer
	}
	return nil
}

// offer answers an inquiry and returns the follower's next frame.
func (s *Server) offer(c *Conn, q *follow.Inquiry) (follow.Frame, error) {
	offer := s.cfg.Feed.Offer(q)
	s.mu.Lock()
	offer.Busy = offer.Busy || len(s.children) >= s.cfg.Max
	s.mu.Unlock()
	if err := c.Send(offer); err != nil {
		return nil, err
	}
	return c.Receive()
}
