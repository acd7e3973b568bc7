// Package judge decides whether a node's answer to a token keeps Rescind's promises. The system tests share it, so the
// rules exist once:
//
//  1. A token that nobody has logged out is never refused.
//  2. A token does not pass after its logout is confirmed, except at a node that admits a lag which covers the logout.
//  3. A token with an acknowledged logout does not pass in an audit, whatever the lag.
//  4. A process that has refused a token never accepts it again.
//  5. A node answers 200, 401 or 503. A node that must know does not stay silent. It answers 503 only for a token
//     whose logout has begun and is not acknowledged.
//
// The judge sends no request. A test notes each step of a logout at the [Token], and passes each answer to
// [Judge.Hear]. Package site does both for ordinary scenarios. All methods are safe for concurrent use.
package judge

import (
	"fmt"
	"maps"
	"math"
	"net/http"
	"strings"
	"sync"
	"time"
)

// AnyLag is the lag of a node that promises nothing about recent logouts.
const AnyLag = time.Duration(math.MaxInt64)

// Answer is what one node has said about one token.
type Answer struct {
	Token *Token
	Node  string

	// Process identifies the process run that has answered. It is nil if the node was restarted during the request.
	Process any

	Asked, Answered time.Time
	Status          int // The status is 0 if the request has failed.
	Body            string

	// Lag is how far the node admits to be behind: it may lack the logouts that were confirmed less than Lag before
	// Asked.
	Lag time.Duration

	// MustKnow means that no fault keeps the node from deciding.
	MustKnow bool

	// IsAudit means that all faults have ended and the site has recovered. Rule 5 then applies as with MustKnow.
	IsAudit bool
}

// Kind says which promise an answer breaks.
type Kind string

const (
	Passes Kind = "a logged-out token passes" // rule 2
	Lost   Kind = "a logout is lost"          // rule 3
	Wrong  Kind = "a wrong answer"            // the other rules, and whatever a test reports itself
)

// Violation is a broken promise.
type Violation struct {
	Kind Kind
	At   time.Time
	What string
}

func (v Violation) String() string {
	return fmt.Sprintf("%s %s: %s", v.At.Format("15:04:05.000"), v.Kind, v.What)
}

// Tally counts what the judge has heard. It shows whether a run has proved anything.
type Tally struct {
	Answers    int
	Statuses   map[int]int
	Excused    int // This counts the passes after a confirmed logout that an admitted lag or a restore excuses.
	Violations map[Kind]int
}

// Judge collects the violations at one site. The zero value is ready to use.
type Judge struct {
	mu         sync.Mutex // mu guards the fields below, and those of all tokens.
	violations []Violation
	tally      Tally

	isRestoring bool
	restoredAt  time.Time
}

// Hear judges one answer.
func (j *Judge) Hear(a Answer) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.tally.Answers++
	count(&j.tally.Statuses, a.Status)

	if kind, why := j.objectLocked(a); why != "" {
		what := fmt.Sprintf("%s answers %d for %s, %s; the body is %.300q", a.Node, a.Status, a.Token.name, why, a.Body)
		j.noteLocked(kind, what)
	}
	a.Token.rememberLocked(a)
}

// objectLocked returns what is wrong with an answer, or "".
func (j *Judge) objectLocked(a Answer) (kind Kind, why string) {
	t := a.Token
	switch {
	case t.isRelapseLocked(a):
		return Wrong, "but the same process has accepted the token after refusing it"
	case a.Status == 0 && a.MustKnow:
		return Wrong, "although it must answer"
	case t.isReleased:
		return "", ""
	case a.IsAudit && t.IsExpiredAt(a.Answered):
		return Wrong, "but the token had expired, so its audit proves nothing"
	}

	switch a.Status {
	case http.StatusOK:
		return j.objectToPassLocked(a)
	case http.StatusUnauthorized:
		return Wrong, objectToRefusal(a)
	case 0, http.StatusServiceUnavailable:
		if (a.MustKnow || a.IsAudit) && !t.isInDoubtLocked() {
			return Wrong, "although it must know"
		}
		return "", ""
	}
	return Wrong, "which is no answer to a check"
}

func (j *Judge) objectToPassLocked(a Answer) (kind Kind, why string) {
	t := a.Token
	if a.IsAudit && !t.acknowledged.IsZero() {
		return Lost, fmt.Sprint("whose logout was acknowledged ", a.Asked.Sub(t.acknowledged), " earlier")
	}
	if t.confirmed.IsZero() || a.Asked.Before(t.confirmed) {
		return "", ""
	}

	age := a.Asked.Sub(t.confirmed)
	isAdmitted := a.Lag > 0 && age <= a.Lag
	if isAdmitted || j.isRestoring || a.Asked.Before(j.restoredAt) {
		j.tally.Excused++
		return "", ""
	}
	return Passes, fmt.Sprintf("which had ended %v earlier; the node admits a lag of %v", age, a.Lag)
}

func objectToRefusal(a Answer) (why string) {
	t := a.Token
	switch {
	case t.begun.IsZero(), a.Answered.Before(t.begun):
		return "although nobody had logged it out"
	case !strings.Contains(a.Body, t.reason):
		return "but not because it is " + t.reason
	}
	return ""
}

// Restoring suspends rule 2 until restored is called. After the restore of a dump, the database lacks confirmed logouts
// until the running nodes have written them back.
func (j *Judge) Restoring() (restored func()) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.isRestoring = true
	return func() {
		j.mu.Lock()
		defer j.mu.Unlock()
		j.isRestoring = false
		j.restoredAt = time.Now()
	}
}

// Violate notes a broken promise that only the test can see, such as a wait that was too long.
func (j *Judge) Violate(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.noteLocked(Wrong, fmt.Sprintf(format, args...))
}

func (j *Judge) noteLocked(kind Kind, what string) {
	count(&j.tally.Violations, kind)
	j.violations = append(j.violations, Violation{Kind: kind, At: time.Now(), What: what})
}

// Take returns the violations that it has not returned before.
func (j *Judge) Take() []Violation {
	j.mu.Lock()
	defer j.mu.Unlock()
	taken := j.violations
	j.violations = nil
	return taken
}

// Tally returns the counts so far.
func (j *Judge) Tally() Tally {
	j.mu.Lock()
	defer j.mu.Unlock()
	tally := j.tally
	tally.Statuses = maps.Clone(tally.Statuses)
	tally.Violations = maps.Clone(tally.Violations)
	return tally
}

func count[K comparable](counts *map[K]int, key K) {
	if *counts == nil {
		*counts = map[K]int{}
	}
	(*counts)[key]++
}
