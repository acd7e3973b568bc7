package statuslists

import (
	"fmt"
	"time"

	"rescind"
	"rescind/internal/base/problem"
	"rescind/internal/tokens/statuslist"
)

// Query asks for the status of one token.
type Query struct {
	URI      string         // of the list
	Index    uint64         // in the list
	IssuedAt rescind.Millis // the token's iat

	// AcceptUnknown accepts the token while its list is missing or has expired, unless the last copy refuses it.
	AcceptUnknown bool
}

// Check refuses a token unless its list marks it as valid. The error matches problem.ErrNotReady if the token may be
// valid. An index beyond the end of the list is a definite refusal only if the list is current and newer than the
// token, and knowsTime reports that the clock is trusted.
func (s *Lists) Check(q Query, now rescind.Millis, knowsTime func() bool) error {
	held, ok := s.held(q.URI, now)
	if !ok {
		return refuse(problem.ErrStatus, "the token's status list is not among its issuer's lists")
	}

	reliable := held.reliable(now.Add(-s.leeway))
	if held.lacks(q.Index) && (!reliable || !knowsTime() || held.issued < q.IssuedAt.Add(time.Second+s.leeway)) {
		return refuse(s.whyPending(q.URI), "the cached status list lacks the token's entry, but may be outdated")
	}

	err := held.check(q.Index)
	if err != nil || reliable || q.AcceptUnknown {
		return err
	}
	return refuse(s.whyPending(q.URI), "the status list that the token refers to is unavailable")
}

// errPending is the error for a token whose status list is unavailable.
var errPending = fmt.Errorf("%w: %w", problem.ErrNotReady, problem.ErrStatus)

// These errors match errPending, and say why the list is not about to arrive.
var (
	ErrUnreachable = fmt.Errorf("%w", errPending) // Its latest fetch failed.
	ErrTooMany     = fmt.Errorf("%w", errPending) // maxLists keeps it out.
)

func (s *Lists) whyPending(uri string) error {
	found, isKnown := s.lists.Load(uri)
	switch {
	case isKnown && found.(*statusList).isFailing.Load():
		return ErrUnreachable
	case !isKnown && s.full.Load():
		return ErrTooMany
	}
	return errPending
}

func refuse(err error, reason string) error { return problem.Refuse(err, "status", reason) }

// State identifies a copy of a list, and whether that copy has expired. While the State of a list stays equal, Check
// goes on accepting the tokens that it has accepted.
type State struct {
	held       *fetchedList
	isReliable bool
}

// State returns the state of the list at uri. Like Check, it counts as a use, so the list is kept up to date.
func (s *Lists) State(uri string, now rescind.Millis) State {
	held, _ := s.held(uri, now)
	return State{held: held, isReliable: held.reliable(now.Add(-s.leeway))}
}

// held returns the last fetched copy of a list. If there is none, it requests the list and returns nil. It returns
// false if the issuer's settings do not allow uri.
func (s *Lists) held(uri string, now rescind.Millis) (*fetchedList, bool) {
	found, ok := s.lists.Load(uri)
	if !ok {
		if !s.permits(uri) {
			return nil, false
		}
		s.want(uri)
		return nil, true
	}
	l := found.(*statusList)
	if last := l.asked.Load(); int64(now)-last > 1000 { // writing once a second avoids contention
		l.asked.Store(int64(now))
	}
	return l.held.Load(), true
}

// want requests a list without blocking. If the queue is full, the next token that refers to the list requests it
// again.
func (s *Lists) want(uri string) {
	select {
	case s.wanted <- uri:
	default:
	}
}

// fetchedList is the result of a successful fetch. It is immutable. nil means that the list has not been fetched yet.
type fetchedList struct {
	list   *statuslist.List
	issued rescind.Millis
	until  rescind.Millis // when the list expires
	due    time.Duration  // the time from this fetch to the next
}

func (h *fetchedList) reliable(now rescind.Millis) bool { return h != nil && now < h.until }

// lacks reports whether the list ends before index. That can happen if the token is newer than the list.
func (h *fetchedList) lacks(index uint64) bool {
	if h == nil {
		return false
	}
	_, ok := h.list.Get(index)
	return !ok
}

// check returns an error unless the entry at index is valid, or h is nil. It applies to an expired list too, because a
// token that was revoked then is still revoked.
func (h *fetchedList) check(index uint64) error {
	if h == nil {
		return nil
	}
	status, ok := h.list.Get(index)
	switch {
	case !ok:
		return refuse(problem.ErrStatus, "the status list has no entry for the token")
	case status == statuslist.Valid:
		return nil
	case status == statuslist.Invalid:
		return refuse(rescind.ErrRevoked, "the status list of the issuer says that the token is revoked")
	case status == statuslist.Suspended:
		return refuse(problem.ErrSuspended, "the status list of the issuer says that the token is suspended")
	default:
		return refuse(problem.ErrStatus, "the status list of the issuer states a status other than valid")
	}
}
