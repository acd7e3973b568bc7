package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"rescind/gossip"
	"rescind/internal/base/retry"
	"rescind/internal/network/delivery"
	"rescind/internal/storage/sqllog"
)

// Memberlist's news of a new replica can miss a member. The new replica knows that member, and so does not dial it. The
// member would dial the new replica only after that replica's first renewal, 10 s later. Until then the member could
// send it neither records nor acknowledgements, so the logouts of both would take 400 ms.
//
// But the new replica's messages arrive. A member therefore dials a registered replica that sends to it by gossip, if
// memberlist does not know that replica. The replicas of a copy of the database send nothing here, and are not dialled.
//
// In a large fleet, a replica may be dialled as soon as it has started, so joinPlanner decides alone.

// newsWithin is how long a member waits for memberlist's news of a sender, before it dials that sender. The news
// usually comes within that time, so few members dial.
const newsWithin = 400 * time.Millisecond

// recentSenders collects the senders of messages. Its zero value is empty, and it is safe for concurrent use.
type recentSenders struct {
	mu    sync.Mutex                      // mu guards since.
	since map[gossip.Origin]time.Duration // This is the time of each sender's first message since it was last taken.
}

func (s *recentSenders) add(sender gossip.Origin) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.since == nil {
		s.since = map[gossip.Origin]time.Duration{}
	}
	if _, isNoted := s.since[sender]; !isNoted {
		s.since[sender] = steady()
	}
}

// takeOlder removes and returns the senders that were added at least age ago.
func (s *recentSenders) takeOlder(age time.Duration) map[gossip.Origin]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	taken := map[gossip.Origin]bool{}
	for sender, since := range s.since {
		if steady()-since >= age {
			taken[sender] = true
			delete(s.since, sender)
		}
	}
	return taken
}

// noteSender takes the sender of a message that has arrived on the given path.
func (f *fleetReplica) noteSender(path int, sender gossip.Origin) {
	if path == gossipPath && f.IsRegistered(uint64(sender)) {
		f.senders.add(sender)
	}
}

// joinUnknownSenders joins the new replicas whose news this node has missed, until ctx ends.
func (f *fleetReplica) joinUnknownSenders(ctx context.Context) {
	for retry.Pause(ctx, newsWithin/2) {
		// The sender's next message causes another attempt, and joinRegistered reports a lasting failure.
		_ = f.contactSome(ctx, f.unknownAmong(f.senders.takeOlder(newsWithin)))
	}
}

// unknownAmong returns the senders that memberlist does not know, and that joinRegistered may not dial yet.
func (f *fleetReplica) unknownAmong(senders map[gossip.Origin]bool) (unknown []sqllog.Peer) {
	for _, p := range f.Peers() {
		if p.HasRenewed || !senders[gossip.Origin(p.Origin)] {
			continue
		}
		isSender := func(m delivery.Peer) bool { return uint64(m.Node) == p.Origin }
		if !slices.ContainsFunc(f.network.memberlist.Peers(), isSender) {
			unknown = append(unknown, p)
		}
	}
	return unknown
}
