package apiwindow

// This file has the logouts that a request spans. They follow the run and are not among its trials, because an API may
// make the logout wait for that request, which would lengthen the window.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"rescind/bench/internal/apiclient"
	"rescind/bench/internal/measure"
)

const (
	// minSpanned gives each kind of head start in [apiclient.Client.LogOutDuringCheck] one attempt.
	minSpanned = 3

	// spannedShare gives spanned logouts a fifth of the whole time, and a fifth of --tokens-file.
	spannedShare = 5
)

var errRestOfFile = errors.New("the rest of --tokens-file is for logouts that a request spans")

// spanLogouts makes spanned logouts at the pace of the run, until one of them leaves its token alive. A request that
// fails ends them too, but is no error, because the run's measurement is complete.
func (t *Thief) spanLogouts(ctx context.Context, run Trials) error {
	began := time.Now().Add(t.pace) // The run's last login has only just been made.
	duration := t.pace * time.Duration(len(run)) / (spannedShare - 1)

	for attempt := 0; attempt < minSpanned || time.Since(began) < duration; attempt++ {
		measure.Sleep(ctx, time.Until(began.Add(time.Duration(attempt)*t.pace)))
		switch err := t.spanLogout(ctx, attempt); {
		case errors.Is(err, apiclient.ErrNoSuchUser):
			return nil
		case errors.Is(err, errWorkedUntilExpiry):
			return fmt.Errorf("log out while a request is under way: %w", err)
		case err != nil:
			t.confirmation.spanFailure = err
			return ctx.Err()
		case slices.ContainsFunc(t.confirmation.spanned, Trial.IsNeverRefused):
			return nil
		}
	}
	return nil
}

// spanLogout makes one spanned logout, and records its trial if the token has worked and the API has taken the logout.
func (t *Thief) spanLogout(ctx context.Context, attempt int) error {
	t.users++
	token, err := t.tokenToSpan(ctx, attempt)
	if errors.Is(err, apiclient.ErrNoSuchUser) && t.client.FileTokens() == 0 { // An account can log in again.
		t.users = 1
		token, err = t.tokenToSpan(ctx, attempt)
	}
	if err != nil {
		return err
	}

	at := t.replicaOf(t.users)
	logout, err := t.client.LogOutDuringCheck(ctx, t.client.Replicas[at], token, attempt)
	if err != nil {
		if !errors.Is(err, apiclient.ErrNeverPassed) { // The check may have outdated a CSRF value, or held a lock.
			t.confirmation.spanRefusals = append(t.confirmation.spanRefusals, err)
		}
		return ctx.Err()
	}

	// The checks begin only after the spanning request, because until it ends, it can restore a refused token.
	p := &pursuit{thief: t, token: token, seeksWorkers: true, began: logout.Sent}
	p.sendLogout = func(context.Context, *apiclient.Replica) (apiclient.Answer, error) { return logout, nil }
	trial, err := p.run(ctx, at)
	if err != nil {
		return err
	}
	t.confirmation.spanned = append(t.confirmation.spanned, trial)
	if trial.IsNeverRefused() || !trial.HasOutlivedAnswer {
		return nil
	}
	return p.checkExpiry(trial)
}

// tokenToSpan returns a token of the latest user. No check has used it, if the spanning one is to be its first.
func (t *Thief) tokenToSpan(ctx context.Context, attempt int) (apiclient.Token, error) {
	if !apiclient.SpansFirstCheck(attempt) {
		return t.steal(ctx, t.users, false)
	}
	token, _, err := t.client.LogIn(ctx, t.client.Replicas[t.replicaOf(t.users)], t.users)
	return token, err
}

// needsRestOfFile reports whether the remaining tokens of --tokens-file are those for the spanned logouts.
func (t *Thief) needsRestOfFile() bool {
	reserved := t.client.FileTokens() / spannedShare
	return reserved > 0 && t.users >= t.client.FileTokens()-reserved && t.client.MaySpan()
}

// undoneLogouts returns the spanned trials whose token has lived longer than the run explains. A logout that waits for
// a check can double a window, because each window includes a check.
func (t *Thief) undoneLogouts(run Trials) Trials {
	explained := time.Duration(0)
	if slices.ContainsFunc(run, Trial.hasOutlivedAnswer) {
		explained = 2 * run.longestWindow()
	}
	return slices.DeleteFunc(slices.Clone(t.confirmation.spanned), func(trial Trial) bool {
		isLonger := trial.HasOutlivedAnswer && trial.Window() > explained
		return !isLonger && !trial.IsNeverRefused()
	})
}
