package disk

import (
	"time"

	"rescind/cluster/internal/store"

	"rescind"
	"rescind/internal/storage/durable"
)

// diskLag is the minimum time that an expired record stays on disk after it is dropped from memory. The maximum is
// twice as long, and only time during which the node runs counts. The delay protects against a wrong clock that expires
// records early: correcting the clock and restarting the node within diskLag brings the records back.
const diskLag = 6 * time.Hour

// diskClock delays the deletion of expired records from disk by diskLag.
type diskClock struct{ durable.Clock }

// advance updates the clock. The parameter expiryTime is the time that the in-memory set now uses to expire records.
// The parameter elapsed is how long the node has run since the previous call. advance returns the time up to which the
// disk may delete expired records, or 0 if the disk must delete nothing.
func (c *diskClock) advance(expiryTime rescind.Millis, elapsed time.Duration) (cutoff rescind.Millis) {
	c.ExpiryTime = expiryTime
	c.Waiting = min(c.Waiting, expiryTime) // c.Waiting is the next cutoff. It follows a clock that was set back.
	c.Waited += min(elapsed, 2*store.DropEvery)
	if c.Waited < diskLag {
		return 0
	}
	cutoff = c.Waiting
	c.Waiting, c.Waited = expiryTime, 0
	return cutoff
}
