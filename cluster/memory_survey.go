package cluster

import (
	"context"
	"sync"
	"time"

	"rescind/gossip"
	"rescind/internal/base/retry"
)

// surveyor asks the transports what they see of other replicas. A survey blocks on DNS lookups and connections, so
// surveyor has a goroutine of its own. That goroutine is idle unless the core wants a survey.
type surveyor struct {
	network *network
	wake    chan struct{} // This channel signals a new request. Its capacity is 1.

	mu      sync.Mutex     // This mutex guards the fields below.
	request *surveyRequest // The survey to take next, or nil.
	result  *gossip.Survey // The finished survey that the core has not seen yet, or nil.

	// members is the size of memberlist's table at the last exchange. isDue is true from a growth of that table until
	// the next survey begins, because the core cannot notice a new member whose heartbeats do not arrive.
	members int
	isDue   bool
}

type surveyRequest struct {
	at               time.Duration
	reached, missing []gossip.Origin
}

// exchange gives the core the latest result, and requests the next survey if the core wants one. Only the loop calls
// exchange.
func (s *surveyor) exchange(core *gossip.Core, now time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.result != nil {
		core.InMemory().ObserveSurvey(now, *s.result)
	}
	if m := s.network.memberlist; m != nil {
		members := m.Status().Members
		s.members, s.isDue = members, s.isDue || members > s.members
	}
	if s.request, s.result = nil, nil; s.isDue || core.InMemory().Decisions().WantsSurvey {
		s.request = &surveyRequest{at: now}
		s.request.reached, s.request.missing = core.InMemory().SurveyTargets(now)
		signal(s.wake)
	}
}

// run takes the requested surveys, at most one in gossip.SurveyEvery, until ctx ends.
func (s *surveyor) run(ctx context.Context) {
	for {
		select {
		case <-s.wake:
		case <-ctx.Done():
			return
		}
		began, request := steady(), s.takeRequest()
		if request == nil {
			continue
		}
		survey := s.take(ctx, request)
		s.mu.Lock()
		s.result = &survey
		s.mu.Unlock()
		signal(s.network.changed)
		retry.Pause(ctx, began+gossip.SurveyEvery-steady())
	}
}

func (s *surveyor) takeRequest() (r *surveyRequest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, s.request, s.isDue = s.request, nil, false
	return r
}

func (s *surveyor) take(ctx context.Context, r *surveyRequest) (survey gossip.Survey) {
	var natsError error
	var nats sync.WaitGroup
	if s.network.nats != nil {
		nats.Go(func() { natsError = s.network.nats.Survey(ctx) })
	}
	if s.network.memberlist != nil {
		survey = s.network.memberlist.Survey(ctx, r.reached, r.missing)
	}
	nats.Wait()
	survey.At, survey.HasNATS, survey.NATSError = r.at, s.network.nats != nil, natsError
	return survey
}

// foreignFor is how long a node with another key or protocol version counts as running after its last message.
const foreignFor = 5 * time.Second

// hearsOtherVersion reports whether a node with an unsupported protocol version is running.
func (n *network) hearsOtherVersion() bool {
	last := time.Duration(n.lastOtherVersion.Load())
	return last > 0 && steady()-last < foreignFor
}

// hearsOtherKey reports whether messages with another key arrive. Only NATS delivers such messages.
func (n *network) hearsOtherKey() bool {
	return time.Since(time.Unix(0, n.lastForeignKey.Load())) < foreignFor
}

// seedHasOtherKey reports whether a node at a seed has another key or another name, but not both.
func (n *network) seedHasOtherKey() bool {
	return n.memberlist != nil && n.memberlist.SeedHasOtherKey()
}
