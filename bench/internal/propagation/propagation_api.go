package propagation

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/apiwindow"
	"rescind/bench/internal/measure"
	"rescind/bench/internal/report"
)

// gentleRate is the default of --rate at an API that somebody else runs.
const gentleRate = 2

// quickRound limits a round of --quick at such an API. At gentleRate, the run has enough logouts after half its rounds.
const quickRound = 4 * time.Second

// schedule returns the logouts at an API for the time d. Unless the user has set a rate, they run one after the other,
// which keeps the load low and the pause between two checks short.
func (p *localBench) schedule(d time.Duration) apiwindow.Schedule {
	areOwn := !p.r.IsGiven("api")
	overlap := p.r.IsGiven("rate") || p.network.RoundTrip > 0 // Across a network, a trial may outlast its turn.
	return apiwindow.Schedule{Rate: p.Rate, Duration: d, Overlap: overlap, OneWorkerEach: areOwn}
}

// endsOnceEnough reports whether --quick chooses the length of a run at an API.
func (p *localBench) endsOnceEnough() bool {
	return p.r.IsQuick() && !p.r.IsGiven("duration", "rounds", "rate")
}

// measureAPI measures the window of an API that the user runs. It pools the rounds, which have few logouts each.
func (p *localBench) measureAPI(ctx context.Context, api apiclient.Description) error {
	api.Patience = p.Timeout
	api.Timeout = max(api.Timeout, p.Timeout)
	client, err := api.Open(ctx)
	if err != nil {
		return err
	}
	defer client.Close()
	p.r.Title = "The window of " + client.String()

	if !p.r.IsGiven("rate") { // One logout at a time needs one thread, and further ones would only wake each other.
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	}
	thief := apiwindow.New(client, p.Timeout)
	trials, err := p.runWithProgress(ctx, thief)
	if err != nil {
		return err
	}
	if len(trials) == 0 {
		return errors.New("the warm-up has used all tokens or accounts; shorten --warm-up")
	}
	if err := thief.Confirm(ctx, trials); err != nil {
		return err
	}
	return thief.Show(p.r, trials)
}

func (p *localBench) runWithProgress(ctx context.Context, thief *apiwindow.Thief) (apiwindow.Trials, error) {
	if err := report.Step(ctx, "try the API's routes", func() error { return thief.Prepare(ctx) }); err != nil {
		return nil, err
	}
	if p.WarmUp > 0 {
		err := report.Step(ctx, "warm up", func() error {
			_, err := thief.Run(ctx, p.schedule(p.WarmUp))
			return err
		})
		if err != nil {
			return nil, err
		}
	}

	schedule := p.schedule(p.Duration * time.Duration(p.Rounds))
	schedule.EndsOnceEnough = p.endsOnceEnough()
	stop := measure.ShowProgress(schedule.Duration, func() string {
		return fmt.Sprintf("logouts for up to %v: %d done", schedule.Duration, thief.Done())
	})
	defer stop()
	return thief.Run(ctx, schedule)
}
