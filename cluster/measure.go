package cluster

import (
	"reflect"
	"sync/atomic"
	"time"

	"rescind"
	"rescind/gossip"
	"rescind/internal/recordfmt"
	"rescind/internal/telemetry"
)

// delayBounds are the buckets of the staleness bound, of which some 350 ms are
// usual, and of gaps in streams, which repair closes within a round trip.
var delayBounds = []time.Duration{
	5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond,
	100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second, 10 * time.Second,
	30 * time.Second, time.Minute, 5 * time.Minute, 30 * time.Minute,
}

// measured are the distributions that a node keeps.
type measured struct {
	window    *telemetry.Histogram // of all peers together; see ackTracker for each
	staleness *telemetry.Histogram // the bound, looked at every stalenessEvery
	gaps      *telemetry.Histogram // from a gap in a peer's stream to its end
}

func newMeasured() measured {
	return measured{
		window: telemetry.NewHistogram(ackWindowBounds), staleness: telemetry.NewHistogram(delayBounds), gaps: telemetry.NewHistogram(delayBounds),
	}
}

// stalenessEvery is how often the loop looks at the staleness bound at most: more
// often than heartbeats arrive.
const stalenessEvery = 100 * time.Millisecond

// observeStaleness looks at the staleness bound, if it is time and there is one. It is
// called before what has just been heard lowers the bound, so that no peak is missed.
func (l *loop) observeStaleness(now time.Duration) {
	if now-l.looked < stalenessEvery {
		return
	}
	l.looked = now
	if s := l.node.Staleness(); s.Known {
		l.node.measured.staleness.Observe(s.Bound)
	}
}

// gaps holds since when the streams of peers have had a gap.
type gaps map[gossip.Origin]time.Duration

// look counts the gaps that have ended. One of a member that is no longer listed
// is forgotten: it has not ended.
func (g gaps) look(now time.Duration, members []gossip.Member, ended *telemetry.Histogram) {
	if len(g) > 0 {
		listed := make(map[gossip.Origin]bool, len(members))
		for _, m := range members {
			listed[m.Origin] = true
		}
		for o := range g {
			if !listed[o] {
				delete(g, o)
			}
		}
	}
	for _, m := range members {
		since, open := g[m.Origin]
		switch {
		case m.Behind > 0 && !open:
			g[m.Origin] = now
		case m.Behind == 0 && open:
			ended.Observe(now - since)
			delete(g, m.Origin)
		}
	}
}

// counters count since the node was opened.
type counters struct {
	Counts[atomic.Uint64]
	nextVersion atomic.Uint64 // only paces the log

	accepted [recordfmt.NumScopes]atomic.Uint64 // parts of revoked, by scope

	revokeRefused, consumeDenied refusals
}

// first counts records that a transport, by its name, brought before anything
// else did.
func (c *counters) first(via string, records int) {
	if via == "gossip" {
		c.FirstByGossip.Add(uint64(records))
	} else {
		c.FirstByNATS.Add(uint64(records))
	}
}

// byScope returns how many revocations were accepted of each scope.
func (c *counters) byScope() map[rescind.Scope]uint64 {
	accepted := make(map[rescind.Scope]uint64, recordfmt.NumScopes)
	for _, scope := range rescind.Scopes() {
		accepted[scope] = c.accepted[scope].Load()
	}
	return accepted
}

// sent counts a message of ours by what it is.
func (c *counters) sent(b gossip.Body, bytes int) {
	switch b.(type) {
	case *gossip.RangeRequest:
		c.Repairs.Add(1)
	case *gossip.StateRequest:
		c.StateRequests.Add(1)
	case *gossip.Compare, *gossip.Supply:
		c.CompareBytes.Add(uint64(bytes))
	}
}

func (c *counters) snapshot() (now Counters) {
	from, to := reflect.ValueOf(&c.Counts).Elem(), reflect.ValueOf(&now).Elem()
	for i := range from.NumField() {
		to.Field(i).SetUint(from.Field(i).Addr().Interface().(*atomic.Uint64).Load())
	}
	return now
}
