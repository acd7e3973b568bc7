package follower

import (
	"time"

	"rescind/follow"
)

// SetClock replaces the wall clock of the node that c configures.
func SetClock(c *Config, wall func() time.Time) { c.wall = wall }

// now reads the real clocks, for tests that have no node.
func now() follow.Now { return new(Node).now() }
