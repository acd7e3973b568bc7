package follow

import (
	"sync"
	"time"
)

// An issuer may keep a session's refreshes in a rescind.Counter only if every member and follower reads counters.
// A relay reports older followers upwards in Probe.OldBelow, and a member's verdict travels down in Told.Counters.

// counterVersion is the first version whose followers read counters.
const counterVersion = 6

// oldChildren remembers until when a feed counts as having a direct or indirect follower that reads no counters.
type oldChildren struct {
	mu    sync.Mutex
	until time.Time
}

// ExpectOldFollowers makes HasOldFollowers true for as long as a follower may take to connect again. The feed calls it
// for each frame of a follower that reads no counters. A restarted node calls it because it has not met its followers
// yet.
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
