package replica

import (
	"fmt"
	"maps"
	"sync"

	"rescind"
	"rescind/filter"
	"rescind/internal/protocol/recordfmt"
)

// maxStamps bounds the subjects that a Stamps remembers.
const maxStamps = 1 << 16

var errTooManyStamps = fmt.Errorf("%w: decisions about %d subjects are waiting for a member or have just failed; "+
	"this request had no effect", rescind.ErrUnavailable, maxStamps)

// Stamps orders the suspensions and reinstatements (decisions) that a follower's callers request. The zero value is
// ready for concurrent use.
//
// The follower's set cannot order them alone. A decision reaches that set only after a member has stored it, and one
// whose call has failed may still wait at a frozen parent. Stamps remembers such decisions, so that the next one about
// the same subject gets a greater stamp, even within a millisecond or after the clock was set back.
type Stamps struct {
	mu     sync.Mutex
	latest map[rescind.Digest]rescind.Millis // by subject
}

// Stamp returns request with the greatest of three stamps: now, one just after the subject's latest decision in set,
// and one just after the subject's previous request.
func (s *Stamps) Stamp(request recordfmt.Decision, set *filter.Set, now rescind.Millis) (recordfmt.Decision, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	previous, known := s.latest[request.Subject]
	if !known && len(s.latest) >= maxStamps {
		return recordfmt.Decision{}, errTooManyStamps
	}
	if s.latest == nil {
		s.latest = map[rescind.Digest]rescind.Millis{}
	}
	request = request.WithStamp(max(now, set.Decision(request.Subject).Stamp+1, previous+1))
	s.latest[request.Subject] = request.Stamp
	return request, nil
}

// Restamp returns request with a stamp just after held. ok is false if another request about the subject has entered
// since, which must stay the later one.
func (s *Stamps) Restamp(request, held recordfmt.Decision) (_ recordfmt.Decision, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latest[request.Subject] != request.Stamp {
		return request, false
	}
	request = request.After(held.Stamp)
	s.latest[request.Subject] = request.Stamp
	return request, true
}

// Done is called when the call for request has ended. held is the decision in effect. Done forgets the request if held
// has at least the same stamp, because the set then orders the next request.
func (s *Stamps) Done(request, held recordfmt.Decision) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.latest[request.Subject] == request.Stamp && held.Stamp >= request.Stamp {
		delete(s.latest, request.Subject)
	}
}

// Prune forgets the requests that are too old for a member to accept.
func (s *Stamps) Prune(now rescind.Millis) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.latest, func(_ rescind.Digest, stamp rescind.Millis) bool {
		return stamp.Add(recordfmt.MaxDecisionDelay) < now
	})
}
