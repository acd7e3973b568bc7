package cluster

import (
	"log/slog"
	"sync/atomic"
	"time"

	"rescind/gossip"
	"rescind/internal/base/telemetry"
	"rescind/internal/protocol/lease"
)

// A parent with a database acknowledges for its followers, because a writer waits only for the registered replicas.
// The parent therefore holds back every message and answer that acknowledges a record, until each follower with a lease
// has that record too. Package lease has the rule.

const (
	// maxHeldMessages limits the messages that wait for followers. Further messages are dropped. A peer repeats a
	// record whose acknowledgement is dropped, and its logout returns when the leases have expired.
	maxHeldMessages = 4096

	warnOfExpiryEvery = 10 * time.Second
)

// heldAcks holds back a parent's acknowledgements. All methods are safe for concurrent use.
type heldAcks struct {
	feed     lease.Feed
	messages atomic.Int64 // This many messages are being held.
}

// offerLeases makes feed grant leases. It must be called before the feed accepts followers.
func offerLeases(feed lease.Feed, counters *counters, log *slog.Logger) *heldAcks {
	limit := &telemetry.LogLimiter{Period: warnOfExpiryEvery}
	feed.OfferLeases(steady, func(holders []string) {
		counters.ExpiredLeases.Add(1)
		limit.Do(time.Now(), "", func(muted int) {
			log.Warn("a follower did not acknowledge a revocation, so logouts waited until its lease ran out; "+
				"the follower is slow, unreachable or needs an upgrade",
				"follower", holders[0], "others", len(holders)-1, "muted", muted)
		})
	})
	return &heldAcks{feed: feed}
}

// send passes a message to the network, after the followers' acknowledgements if the message can acknowledge a record.
// A heartbeat can, because it reports how many of each peer's records this node has.
//
// To the peers, this is a delay of at most 400 ms in the network. They suspect a node only after more than a second,
// and a delay only widens their bounds on its clock.
func (h *heldAcks) send(n *network, out gossip.Outgoing, via route) {
	if !acknowledges(out.Message) {
		n.send(out, via)
		return
	}
	if h.messages.Load() >= maxHeldMessages {
		return
	}

	h.messages.Add(1)
	plain := out.Message.Append(nil) // The core may reuse the message's parts.
	h.feed.AfterAcks(func() {
		h.messages.Add(-1)
		n.sendEncoded(out, plain, via)
	})
}

func acknowledges(m gossip.Message) bool {
	switch m.Body.(type) {
	case *gossip.Ack, *gossip.Heartbeat:
		return true
	}
	return false
}
