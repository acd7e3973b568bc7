package httpapi

import (
	"sync"
	"time"

	"rescind/internal/server/diagnosis"
)

// issuersPerSecond is how many issuers make the naming problems last one second longer.
const issuersPerSecond = 100

// namingCache keeps the naming problems of a node with many issuers. The dashboard asks for them every second, and
// finding them hashes dozens of names for each issuer. The zero value is usable.
type namingCache struct {
	mu       sync.Mutex // mu guards the fields below.
	settings *settings  // The problems were found under these settings.
	until    time.Time
	problems []diagnosis.NamingProblem
}

// get returns the problems that find reports, or has lately reported. The caller must not change them.
func (c *namingCache) get(
	current *settings, find func() (problems []diagnosis.NamingProblem, issuers int),
) []diagnosis.NamingProblem {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.settings == current && time.Now().Before(c.until) {
		return c.problems
	}

	problems, issuers := find()
	c.settings = current
	c.until = time.Now().Add(time.Duration(issuers/issuersPerSecond) * time.Second)
	c.problems = problems
	return problems
}
