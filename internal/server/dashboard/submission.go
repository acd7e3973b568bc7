package dashboard

import (
	"crypto/sha256"
	"slices"
	"time"
)

const (
	// keptSubmissions is how many submissions a session keeps for Back, Cancel and reloads. It keeps as many lookups.
	keptSubmissions = 16

	planTimeout = 10 * time.Minute // from a summary to its confirmation
)

// submission is one press of the revocation form's button, and what came of it. Only outcome changes once a session
// keeps the submission.
type submission struct {
	form    string // identifies the form, so that each tab gets its own input back
	input   input
	at      time.Time
	failure error // why the input was refused; the fields below are then unset

	plan   Plan
	ticket string // identifies the summary and its receipt

	// turn is the lock that guards outcome. Its holder carries the plan out, so the second request of a double click
	// waits for the receipt of the first.
	turn    chan struct{}
	outcome *outcome // nil until the plan is confirmed
}

// outcome is the answer to a confirmation.
type outcome struct {
	receipt *receipt
	failure string // set if receipt is nil
}

// settle returns the outcome, after any confirmation that is under way. If there is none and carryOut is not nil, the
// result of carryOut becomes the outcome. A plan thus runs at most once, because reloading a receipt must not log out a
// user who has logged in since.
func (s *submission) settle(carryOut func() *outcome) *outcome {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	switch {
	case s.outcome != nil:
	case time.Since(s.at) > planTimeout:
		s.outcome = &outcome{failure: "This summary has changed nothing, because it was not confirmed within ten " +
			"minutes. Review it again."}
	case carryOut != nil:
		s.outcome = carryOut()
	}
	return s.outcome
}

// keep adds a submission to the session id, which may forget its oldest one.
func (s *sessions) keep(id string, sub *submission) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if found := s.byID[sha256.Sum256([]byte(id))]; found != nil {
		found.submissions = appendKept(found.submissions, sub)
	}
}

// appendKept appends latest to list, and drops the oldest element beyond keptSubmissions.
func appendKept[T any](list []T, latest T) []T {
	if len(list) == keptSubmissions {
		list = slices.Delete(list, 0, 1)
	}
	return append(list, latest)
}

// latestOfForm returns the latest submission of a form in the session id, or nil.
func (s *sessions) latestOfForm(id, form string) *submission {
	return s.latest(id, func(sub *submission) bool { return sub.form == form })
}

// withTicket returns the submission in the session id whose summary has the ticket, or nil.
func (s *sessions) withTicket(id, ticket string) *submission {
	return s.latest(id, func(sub *submission) bool { return sub.failure == nil && sub.ticket == ticket })
}

func (s *sessions) latest(id string, matches func(*submission) bool) *submission {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.byID[sha256.Sum256([]byte(id))]
	if found == nil {
		return nil
	}
	for _, sub := range slices.Backward(found.submissions) {
		if matches(sub) {
			return sub
		}
	}
	return nil
}
