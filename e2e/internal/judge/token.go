package judge

import (
	"net/http"
	"time"
)

// Token is a token, and what has happened to it. A new token is good. Its logout takes up to three steps: it begins,
// is acknowledged, and is confirmed. Each step implies the earlier ones, and repeating a step changes nothing.
type Token struct {
	Raw string

	judge   *Judge
	name    string
	expires time.Time

	// judge.mu guards the fields below. A time is zero until its step has happened.
	begun, acknowledged, confirmed time.Time
	reason                         string
	isReleased                     bool
	seenBy                         map[any]sighting // The key is Answer.Process.
}

// sighting is what one process has said about a token.
type sighting struct {
	lastAccepted time.Time // This is when the latest request that passed was sent.
	firstRefused time.Time // This is when the first refusal arrived.
}

// NewToken returns a good token. Messages show the name, and never raw. The time of expiry may be zero.
func (j *Judge) NewToken(name, raw string, expires time.Time) *Token {
	return &Token{Raw: raw, judge: j, name: name, expires: expires}
}

func (t *Token) String() string { return t.name }

// Begin notes that a logout is about to be sent. From now on, a node may refuse the token.
func (t *Token) Begin() { t.note(&t.begun) }

// Acknowledge notes that a node has promised not to lose the logout. The logout may still take any time to spread.
func (t *Token) Acknowledge() { t.note(&t.begun, &t.acknowledged) }

// Confirm notes that all nodes must refuse the token from now on, except for a lag that they admit.
func (t *Token) Confirm() { t.note(&t.begun, &t.acknowledged, &t.confirmed) }

func (t *Token) note(steps ...*time.Time) {
	t.judge.mu.Lock()
	defer t.judge.mu.Unlock()
	for _, step := range steps {
		if step.IsZero() {
			*step = time.Now()
		}
	}
}

// DemandReason demands that the body of each later refusal contains reason. An empty reason allows any body.
func (t *Token) DemandReason(reason string) {
	t.judge.mu.Lock()
	defer t.judge.mu.Unlock()
	t.reason = reason
}

// Release allows any answer from now on, because a documented limit applies. If a logout has begun, a
// process that has refused the token must still not accept it.
func (t *Token) Release() {
	t.judge.mu.Lock()
	defer t.judge.mu.Unlock()
	t.isReleased = true
}

// IsGood reports whether every node must accept the token.
func (t *Token) IsGood() bool {
	t.judge.mu.Lock()
	defer t.judge.mu.Unlock()
	return t.begun.IsZero() && !t.isReleased
}

// IsEnded reports whether every node must refuse the token.
func (t *Token) IsEnded() bool { return !t.ConfirmedAt().IsZero() }

// IsExpiredAt reports whether the token may have expired by that time.
func (t *Token) IsExpiredAt(at time.Time) bool { return !t.expires.IsZero() && !at.Before(t.expires) }

// ConfirmedAt returns when the logout was confirmed. It returns zero if the logout was not, or the token is released.
func (t *Token) ConfirmedAt() time.Time {
	t.judge.mu.Lock()
	defer t.judge.mu.Unlock()
	if t.isReleased {
		return time.Time{}
	}
	return t.confirmed
}

// isInDoubtLocked reports whether a logout has begun that no node has acknowledged.
func (t *Token) isInDoubtLocked() bool { return !t.begun.IsZero() && t.acknowledged.IsZero() }

// isRelapseLocked reports whether a shows that its process has accepted the token after refusing it. Parallel requests
// are heard in any order, so either the refusal or the acceptance can be the one that shows it.
func (t *Token) isRelapseLocked(a Answer) bool {
	if t.begun.IsZero() {
		return false // Rule 1 covers a good token.
	}
	seen := t.seenBy[a.Process]
	switch a.Status {
	case http.StatusOK:
		return !seen.firstRefused.IsZero() && a.Asked.After(seen.firstRefused)
	case http.StatusUnauthorized:
		return seen.lastAccepted.After(a.Answered)
	}
	return false
}

func (t *Token) rememberLocked(a Answer) {
	if a.Process == nil || t.begun.IsZero() {
		return
	}
	seen := t.seenBy[a.Process]
	switch {
	case a.Status == http.StatusOK && a.Asked.After(seen.lastAccepted):
		seen.lastAccepted = a.Asked
	case a.Status == http.StatusUnauthorized && (seen.firstRefused.IsZero() || a.Answered.Before(seen.firstRefused)):
		seen.firstRefused = a.Answered
	default:
		return
	}
	if t.seenBy == nil {
		t.seenBy = map[any]sighting{}
	}
	t.seenBy[a.Process] = seen
}
