package follow

import (
	"sync"
	"time"
)

// An issuer may keep a session's refreshes in a rescind.Counter only if every member and follower reads counters.
// A relay reports older followers upwards in Probe.OldBelow, and a member's verdict travels down in Told.Counters.

// counterVersion is the first version whose followers read counters.
const counterVersion = 6

// logoutsOnlyVersion is the first version whose followers read Told.LogoutsOnly.
const logoutsOnlyVersion = 9

// oldChildren holds a deadline. Until then, the feed assumes that a direct or indirect follower cannot read counters.
type oldChildren struct {
	mu    sync.Mutex
	until time.Time
}

// ExpectOldFollowers makes HasOldFollowers true from now on, for as long as a follower may take to connect again. Call
// it after each frame for which [Parent.ServesOldFollower] is true. A restarted node calls it too, because the node
// does not know its followers' versions yet.
func (f *Feed) ExpectOldFollowers(now time.Time) {
	f.old.mu.Lock()
	defer f.old.mu.Unlock()
	f.old.until = now.Add(mostPause)
}

// HasOldFollowers reports whether a direct or indirect follower may be too old to read counters.
func (f *Feed) HasOldFollowers(now time.Time) bool {
	f.old.mu.Lock()
	defer f.old.mu.Unlock()
	return now.Before(f.old.until)
}

// ServesOldFollower reports whether the child, or a follower below it, may be too old to read counters. The result is
// meaningful once Step has processed the child's Hello.
func (p *Parent) ServesOldFollower() bool { return p.child.Newest < counterVersion || p.oldBelow }

// lastFlag codes flags at the end of a frame, as the bits of one number. It omits the number if all flags are false,
// which keeps the frame readable for earlier versions.
func (c *coder) lastFlag(flags ...*bool) {
	var bits uint64
	for i, flag := range flags {
		if *flag {
			bits |= 1 << i
		}
	}
	isOmitted := (c.writes && bits == 0) || (!c.writes && c.in.Len() == 0)
	if isOmitted {
		return
	}

	c.number(&bits)
	if c.writes {
		return
	}
	c.in.FailIf(bits == 0 || bits>>len(flags) != 0)
	for i, flag := range flags {
		*flag = bits&(1<<i) != 0
	}
}
