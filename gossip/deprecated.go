package gossip

import "cmp"

// Beat reports that the sender is alive.
//
// Deprecated: Use [Heartbeat].
type Beat = Heartbeat

// BeatEvery is the time between two heartbeats.
//
// Deprecated: Use [HeartbeatEvery].
const BeatEvery = HeartbeatEvery

// withDeprecated fills each unset field of c from the deprecated field that it replaces.
func (c Config) withDeprecated() Config {
	c.HeartbeatViews = cmp.Or(c.HeartbeatViews, c.BeatViews)
	if c.Watermarks == nil {
		c.Watermarks = c.Frontiers
	}
	return c
}
