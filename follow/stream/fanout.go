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

// fanOut sends the feed's news to all followers until ctx ends. Sending from one loop costs far less than waking a
// goroutine for each follower. A slow follower cannot delay the others, because sender.push never blocks.
func (s *Server) fanOut(ctx context.Context) {
	batching := time.NewTimer(time.Hour)
	defer batching.Stop()
	for {
		var news <-chan struct{} // stays nil without followers, so that their absence costs nothing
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

// pushAll sends each follower the frames that are ready for it. It returns how long it takes until all records that are
// being batched are due, or 0 if there are none.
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
