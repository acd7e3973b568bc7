package follow

import (
	"sync"
	"time"
)

// An issuer may keep a session's refreshes in a rescind.Counter only if every member and follower reads counters.
// A relay reports older followers upwards in Probe.OldBelow, and a member's verdict travels down in Told.Counters.

// counterVersion is the first version whose followers read counters.
const counterVersion = 6

// oldChildren holds a deadline. Until then, the feed assumes that a direct or indirect follower cannot read counters.
type oldChildren struct {
	mu    sync.Mutex
	until time.Time
}

// ExpectOldFollowers makes HasOldFollowers true for as long as a follower may take to connect again. The feed calls
// this method when a follower that cannot read counters connects or probes. A restarted node also calls the method,
// because the node does not know its followers' versions yet.
func (f *Feed) ExpectOldFollowers() {
	f.old.mu.Lock()
	defer f.old.mu.Unlock()
	f.old.until = time.Now().Add(mostPause)
}

// HasOldFollowers reports whether a direct or indirect follower may be too old to read counters.
func (f *Feed) HasOldFollowers() bool {
	f.old.mu.Lock()
	defer f.old.mu.Unlock()
	return time.Now().Before(f.old.until)
}

// lastFlag codes a flag at the end of a frame. It omits false, which keeps the frame readable for earlier versions.
func (c *coder) lastFlag(v *bool) {
	if c.writes && *v || !c.writes && c.in.Len() > 0 {
		c.flag(v)
		c.in.FailIf(!*v)
	}
}
