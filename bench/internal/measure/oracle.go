package measure

import (
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// Logout records when a logout was called and when it was acknowledged. The zero value has not been called. It is safe
// for concurrent use.
type Logout struct {
	called, acked atomic.Int64 // nanoseconds of the Clock; 0: not yet
}

// Clock measures the time since its creation, so that an instant fits into an atomic integer.
type Clock struct{ start time.Time }

// NewClock returns a clock that starts now.
func NewClock() Clock { return Clock{time.Now().Add(-1)} }

// Now returns the time since the start, which is above 0.
func (c Clock) Now() time.Duration { return time.Since(c.start) }

// Call records that the logout request is about to be sent.
func (e *Logout) Call(now time.Duration) { e.called.CompareAndSwap(0, int64(now)) }

// Ack records that the logout was acknowledged. Until then, its tokens may be accepted or refused.
func (e *Logout) Ack(now time.Duration) { e.acked.CompareAndSwap(0, int64(now)) }

// Called reports whether Call has been called.
func (e *Logout) Called() bool { return e.called.Load() != 0 }

// Acked reports whether Ack has been called.
func (e *Logout) Acked() bool { return e.acked.Load() != 0 }

// TokenHistory is a test oracle for one token. It is safe for concurrent use once Logouts is complete.
//
// Every node must refuse the token once a logout has been acknowledged for longer than the window. Before that, or if
// the acknowledgement never arrives, both answers are correct. A token that nobody logged out must be accepted. Calls
// are timed before they are sent and responses after they arrive, so a correct answer never looks wrong. A node can be
// late unnoticed by at most the travel time of a message.
type TokenHistory struct {
	Logouts []*Logout // any one of these revokes the token

	mu      sync.Mutex // guards refused
	refused map[int]time.Duration
}

// Response is a node's response to one check. Status is the HTTP status, or 0 if there was no response.
type Response struct {
	Node            int
	Asked, Answered time.Duration
	Status          int
}

// AnyNode is the Node of a response that came through a load balancer. Two such responses may come from different
// nodes, so an acceptance after a refusal is correct within the window.
const AnyNode = -1

// Verdict classifies a response as correct or as one kind of error.
type Verdict uint8

const (
	Correct         Verdict = iota
	WronglyAccepted         // the token was accepted although its logout was older than the window
	WronglyRefused          // the token was refused although nobody had revoked it
	AcceptedAgain           // the node accepted a token that it had refused before
	Unanswered              // the status was neither 200 nor 401
	numVerdicts
)

func (v Verdict) String() string {
	return [numVerdicts]string{"right", "revoked, and accepted", "live, and refused", "refused, and accepted again",
		"neither accepted nor refused"}[v]
}

// Judge classifies a response. window is the time within which every node must apply a logout.
func (t *TokenHistory) Judge(a Response, window time.Duration) Verdict {
	must, may := t.ended(a, window)
	switch a.Status {
	case http.StatusOK:
		switch {
		case must:
			return WronglyAccepted
		case a.Node != AnyNode && t.refusedBefore(a):
			return AcceptedAgain
		}
	case http.StatusUnauthorized:
		if !may {
			return WronglyRefused
		}
		t.noteRefusal(a)
	default:
		return Unanswered
	}
	return Correct
}

// ended reports whether the token must be refused, and whether it may be.
func (t *TokenHistory) ended(a Response, window time.Duration) (must, may bool) {
	for _, e := range t.Logouts {
		called, acked := time.Duration(e.called.Load()), time.Duration(e.acked.Load())
		must = must || acked != 0 && acked+window < a.Asked
		may = may || called != 0 && called <= a.Answered
	}
	return must, may
}

// Overdue returns how long before the request the token's first logout was acknowledged, or 0 if none was by then.
func (t *TokenHistory) Overdue(a Response) (since time.Duration) {
	for _, e := range t.Logouts {
		if acked := time.Duration(e.acked.Load()); acked != 0 {
			since = max(since, a.Asked-acked)
		}
	}
	return since
}

func (t *TokenHistory) refusedBefore(a Response) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	first, ok := t.refused[a.Node]
	return ok && first < a.Asked
}

func (t *TokenHistory) noteRefusal(a Response) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if first, ok := t.refused[a.Node]; !ok || a.Answered < first {
		if t.refused == nil {
			t.refused = map[int]time.Duration{}
		}
		t.refused[a.Node] = a.Answered
	}
}

// Tally counts verdicts and describes the first wrong responses. The zero value is ready to use. It is safe for
// concurrent use.
type Tally struct {
	mu       sync.Mutex // guards the fields below
	counts   [numVerdicts]int
	examples []string
}

// maxExamples limits the descriptions, because one fault causes thousands of wrong responses.
const maxExamples = 10

// Count adds a verdict. what names the request in the description of a wrong response.
func (t *Tally) Count(v Verdict, a Response, what string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counts[v]++
	if v != Correct && len(t.examples) < maxExamples {
		who := fmt.Sprint("node ", a.Node+1)
		if a.Node == AnyNode {
			who = "a replica"
		}
		t.examples = append(t.examples, fmt.Sprintf("%s at %.3f s: %s: %s (status %d)",
			who, a.Asked.Seconds(), what, v, a.Status))
	}
}

// Of returns how many answers got the verdict.
func (t *Tally) Of(v Verdict) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.counts[v]
}

// Total returns how many answers were judged.
func (t *Tally) Total() (n int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.counts {
		n += c
	}
	return n
}

// Wrong returns how many responses were not correct.
func (t *Tally) Wrong() int { return t.Total() - t.Of(Correct) }

// Examples returns descriptions of the first wrong responses.
func (t *Tally) Examples() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return append([]string{}, t.examples...)
}
