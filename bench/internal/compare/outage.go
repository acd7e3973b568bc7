package compare

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"rescind/bench/internal/fixture"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// outageTokens is how many revoked tokens, and as many live ones, are checked
// without the store.
const outageTokens = 40

// outageResult holds an API's answers while its store is unavailable.
type outageResult struct {
	killed, paused outageAnswers
	lost           int // revoked tokens that are accepted once the store is back
}

// outageAnswers are the answers to outageTokens revoked and as many live tokens.
type outageAnswers struct {
	refused, accepted int       // These count only the revoked tokens.
	unsure            int       // checks of any token that returned an error
	times             []float64 // the time until each of those errors, in ms
	late              int       // checks of any token that took longer than a user would wait
}

// measureOutages kills and pauses each store and asks meanwhile.
func (c *comparison) measureOutages(ctx context.Context) error {
	var done []*fixture.Service
	var steps report.Steps
	for _, s := range c.subjects {
		if service := s.dependency(); service != nil && !slices.Contains(done, service) {
			done = append(done, service)
			steps.Add("without "+service.Name, func() error { return c.measureOutage(ctx, service) })
		}
	}
	return steps.Run(ctx)
}

// dependency returns the service that an outage takes from the second API, or nil.
func (s *contender) dependency() *fixture.Service {
	if len(s.services) == 0 {
		return s.peer
	}
	return s.services[len(s.services)-1]
}

func (c *comparison) measureOutage(ctx context.Context, service *fixture.Service) error {
	var trials []*outageTrial
	for _, s := range c.subjects {
		if s.dependency() == service {
			t, err := c.newOutageTrial(ctx, s)
			if err != nil {
				return err
			}
			trials = append(trials, t)
		}
	}
	measure.Sleep(ctx, c.window)
	ask := func(into func(*outageTrial) *outageAnswers) {
		var asking sync.WaitGroup
		for _, t := range trials {
			asking.Go(func() { *into(t) = t.ask(ctx, c.userTimeout) })
		}
		asking.Wait()
	}
	if err := service.Pause(); err == nil {
		ask(func(t *outageTrial) *outageAnswers { return &t.subject.outage.paused })
		if err := service.Continue(); err != nil {
			return err
		}
	}
	service.Crash()
	ask(func(t *outageTrial) *outageAnswers { return &t.subject.outage.killed })
	if err := service.Start(ctx); err != nil {
		return err
	}
	for _, t := range trials {
		t.late.Wait() // Checks that have timed out may still be running.
		if err := t.countLost(ctx); err != nil {
			return fmt.Errorf("%s, with its store back: %w", t.subject.name, err)
		}
	}
	return nil
}

// outageTrial asks one of a subject's APIs.
type outageTrial struct {
	subject       *contender
	revoked, live []*fixture.Token
	late          sync.WaitGroup
}

func (c *comparison) newOutageTrial(ctx context.Context, s *contender) (*outageTrial, error) {
	tokens, err := c.pool.Fresh(2 * outageTokens)
	if err != nil {
		return nil, err
	}
	t := &outageTrial{subject: s, revoked: tokens[:outageTokens], live: tokens[outageTokens:]}
	for _, token := range t.revoked {
		if err := s.apis[0].revoke(ctx, token.ID()); err != nil {
			return nil, fmt.Errorf("log out at %s: %w", s.name, err)
		}
	}
	return t, nil
}

// ask checks all tokens at once, as users do who don't wait for each other.
func (t *outageTrial) ask(ctx context.Context, userTimeout time.Duration) (a outageAnswers) {
	type answer struct {
		revoked, refused bool
		err              error
		took             time.Duration
	}
	answers := make(chan answer, 2*outageTokens) // The buffer keeps late checks from blocking.
	ctx, cancel := context.WithTimeout(ctx, userTimeout)
	defer cancel()
	began := time.Now()
	for i, token := range slices.Concat(t.revoked, t.live) {
		t.late.Go(func() {
			refused, err := t.subject.apis[1].check(ctx, token)
			answers <- answer{i < len(t.revoked), refused, err, time.Since(began)}
		})
	}
	enough := time.After(userTimeout)
	for n := range 2 * outageTokens {
		select {
		case got := <-answers:
			switch {
			case got.refused && got.revoked:
				a.refused++
			case got.err == nil && got.revoked:
				a.accepted++
			case got.err != nil && got.took >= userTimeout:
				a.late++
			case got.err != nil || got.refused:
				a.unsure++
				a.times = append(a.times, measure.Millis(got.took))
			}
		case <-enough:
			a.late += 2*outageTokens - n
			return a
		}
	}
	return a
}

// countLost waits until the API answers, and counts the revoked tokens that it accepts.
func (t *outageTrial) countLost(ctx context.Context) error {
	live := func() bool {
		_, err := t.subject.apis[1].check(ctx, t.live[0])
		return err == nil
	}
	if err := measure.WaitUntil(ctx, live); err != nil {
		return err
	}
	for _, token := range t.revoked {
		if refused, err := t.subject.apis[1].check(ctx, token); err != nil {
			return err
		} else if !refused {
			t.subject.outage.lost++
		}
	}
	return nil
}
