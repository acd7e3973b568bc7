package logout

import (
	"sync"
	"time"

	"rescind"
)

const (
	// announcedPerGeneration is the capacity of each of the two maps in AnnouncedLogouts.
	announcedPerGeneration = 1 << 14

	// announceWithin is the greatest age of a cutoff for which the logout of a subject is announced. A receiver may
	// ignore the event's time and end all of the user's sessions. The holder of an old token could then end later logins.
	announceWithin = time.Hour
)

// AnnouncedLogouts remembers the latest logouts that were announced, so that a repeated logout sends no second security
// event. A token's holder can repeat the logout at will, and must not be able to fill the outboxes of security events
// that way. The zero value is ready for concurrent use.
type AnnouncedLogouts struct {
	mu            sync.Mutex
	recent, older map[announced]struct{}
}

type announced struct {
	digest rescind.Digest
	cutoff rescind.Millis
}

// shouldAnnounce reports whether the logout with this receipt has yet to be announced, and remembers the logout.
func (a *AnnouncedLogouts) shouldAnnounce(receipt rescind.Receipt, now time.Time) bool {
	if !receipt.IssuedBefore.IsZero() && now.Sub(receipt.IssuedBefore) > announceWithin {
		return false
	}
	key := announced{receipt.Digest, rescind.MillisOf(receipt.IssuedBefore)}
	a.mu.Lock()
	defer a.mu.Unlock()
	_, isRecent := a.recent[key]
	_, isOlder := a.older[key]
	if a.recent == nil || len(a.recent) == announcedPerGeneration {
		a.recent, a.older = map[announced]struct{}{}, a.recent
	}
	a.recent[key] = struct{}{}
	return !isRecent && !isOlder
}
