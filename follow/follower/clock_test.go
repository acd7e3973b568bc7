package follower

import "rescind/follow"

// now reads the real clocks, for tests that have no node.
func now() follow.Now { return new(Node).now() }
