package logout

import (
	"sync"
	"time"

	"rescind"
)

const (
	// repeatsGeneration is the capacity of each of the two maps in Repeats.
	repeatsGeneration = 1 << 14

	// announceWithin is how long after its cutoff the logout of a subject is still announced. A receiver may ignore
	// the event's time, and would then let an old token end later logins.
	announceWithin = time.Hour
)

// Repeats remembers the latest logouts that were announced. Whoever holds a token can repeat its logout at will, and
// must not be able to fill the outboxes of security events that way. The zero value is ready for concurrent use.
type Repeats struct {
	mu            sync.Mutex
	recent, older map[announced]struct{}
}

type announced struct {
	digest rescind.Digest
	cutoff rescind.Millis
}

// isNews reports whether the logout with this receipt has yet to be announced, and remembers it.
func (r *Repeats) isNews(receipt rescind.Receipt, now time.Time) bool {
	if !receipt.IssuedBefore.IsZero() && now.Sub(receipt.IssuedBefore) > announceWithin {
		return false
	}
	key := announced{receipt.Digest, rescind.MillisOf(receipt.IssuedBefore)}
	r.mu.Lock()
	defer r.mu.Unlock()
	_, isRecent := r.recent[key]
	_, isOlder := r.older[key]
	if r.recent == nil || len(r.recent) == repeatsGeneration {
		r.recent, r.older = map[announced]struct{}{}, r.recent
	}
	r.recent[key] = struct{}{}
	return !isRecent && !isOlder
}
