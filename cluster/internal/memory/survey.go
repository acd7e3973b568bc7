package memory

import (
	"context"
	"sync"
	"time"

	"rescind/cluster/internal/store"
	"rescind/internal/replica"

	"rescind/gossip"
	"rescind/internal/base/retry"
	"rescind/internal/protocol/survey"
)

// surveyor asks the transports what they see of other replicas. A survey blocks on DNS lookups and connections, so
// surveyor has a goroutine of its own. That goroutine is idle unless the core wants a survey.
type surveyor struct {
	member store.Member
	wake   chan struct{} // This channel signals a new request. Its capacity is 1.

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
	server           survey.NATSServer // See gossip.Decisions.WantedServer.
}

// Step notifies the core that a survey has ended, so that it greets the replicas that the survey may have found.
func (m *replicas) Step(core *gossip.Core) { core.Connected() }

// exchange gives the core the latest result, and requests the next survey if the core wants one. Only the loop calls
// exchange.
func (s *surveyor) exchange(core *gossip.Core, now time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.result != nil {
		core.InMemory().ObserveSurvey(now, *s.result)
	}
	if m := s.member.Memberlist(); m != nil {
		members := m.Status().Members
		s.members, s.isDue = members, s.isDue || members > s.members
	}
	if s.request, s.result = nil, nil; s.isDue || core.InMemory().Decisions().WantsSurvey {
		s.request = &surveyRequest{at: now, server: core.InMemory().Decisions().WantedServer}
		s.request.reached, s.request.missing = core.InMemory().SurveyTargets(now)
		select {
		case s.wake <- struct{}{}:
		default:
		}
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
		began, request := replica.SteadyClock(), s.takeRequest()
		if request == nil {
			continue
		}
		result := s.take(ctx, request)
		s.mu.Lock()
		s.result = &result
		s.mu.Unlock()
		s.member.Wake()
		retry.Pause(ctx, began+gossip.SurveyEvery-replica.SteadyClock())
	}
}

func (s *surveyor) takeRequest() (r *surveyRequest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, s.request, s.isDue = s.request, nil, false
	return r
}

func (s *surveyor) take(ctx context.Context, r *surveyRequest) (result gossip.Survey) {
	var natsError error
	var natsSurvey sync.WaitGroup
	if nats := s.member.NATS(); nats != nil {
		natsSurvey.Go(func() {
			if r.server.ID != 0 {
				nats.MoveTo(ctx, r.server)
			}
			natsError = nats.Survey(ctx)
		})
	}
	if s.member.Memberlist() != nil {
		result = s.member.Memberlist().Survey(ctx, r.reached, r.missing)
	}
	natsSurvey.Wait()
	result.At = r.at
	result.HasNATS = s.member.NATS() != nil
	result.NATSError = natsError
	return result
}
