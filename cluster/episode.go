package cluster

import (
	"cmp"
	"time"
)

const (
	// unreadyEvery is how often a node logs why it is not ready. A healthy start takes less time.
	unreadyEvery = 10 * time.Second

	// lastingAfter is how long a problem that a platform may cause briefly must last before it is an error. It is also
	// how often the log repeats a lasting problem.
	lastingAfter = time.Minute
)

// episode is an unbroken period in which a problem exists. The zero value means that there is no problem.
type episode struct{ began, loggedAt time.Duration }

// lasted notes whether the problem exists now, and returns how long it has existed.
func (e *episode) lasted(now time.Duration, exists bool) time.Duration {
	if !exists {
		*e = episode{}
		return 0
	}
	e.began = cmp.Or(e.began, now)
	return now - e.began
}

// isDue reports whether to log the problem now. It is true once in each interval.
func (e *episode) isDue(now, interval time.Duration) bool {
	if e.loggedAt != 0 && now-e.loggedAt < interval {
		return false
	}
	e.loggedAt = now
	return true
}
