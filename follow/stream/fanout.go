package stream

import (
	"context"
	"slices"
	"sync"
	"time"
)

// fanOutGroup is the number of followers that one goroutine sends to. Sending to one takes about 10 µs, so further
// goroutines pay off only for many followers.
const fanOutGroup = 32

// fanOut sends the feed's news to all followers until ctx ends. Sending from one loop costs less than waking a
// goroutine for each follower. A follower that reads slowly delays no other: push never waits for a socket.
func (s *Server) fanOut(ctx context.Context) {
	batching := time.NewTimer(time.Hour)
	defer batching.Stop()
	for {
		var news <-chan struct{} // nil while there are no followers, so that new records do not wake this loop
		if len(s.sessions()) > 0 {
			news = s.cfg.Feed.News() // subscribe before sending, so that no wake-up is missed
			if wait := pushAll(s.sessions()); wait > 0 {
				batching.Reset(wait)
				news = nil // records that arrive during the wait join the same batch
			}
		}
		select {
		case <-news:
		case <-batching.C:
		case <-s.entered:
		case <-ctx.Done():
			return
		}
	}
}

// pushAll sends each follower the frames that are ready for it. It returns the longest remaining batching delay,
// or 0 if no follower has one. Waiting for the longest keeps the followers in step, so that one pass serves them all. A
// follower that is out of step may wait for up to twice the batching delay.
func pushAll(sessions []*session) (wait time.Duration) {
	if len(sessions) <= fanOutGroup {
		for _, s := range sessions {
			wait = max(wait, s.out.push())
		}
		return wait
	}
	groups := slices.Collect(slices.Chunk(sessions, fanOutGroup))
	waits := make([]time.Duration, len(groups))
	var pushing sync.WaitGroup
	for i, group := range groups {
		pushing.Go(func() { waits[i] = pushAll(group) })
	}
	pushing.Wait()
	return slices.Max(waits)
}
